package kubeapi

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// Amount reads a quantity of Kubernetes, or a percentage of a whole. Any other text is 0.
func Amount(text string, whole float64) float64 {
	digits := strings.TrimRight(text, "%numkKMGTPEi")
	amount, _ := strconv.ParseFloat(digits, 64)
	unit := text[len(digits):]
	if unit == "%" {
		return amount * whole / 100
	}
	if prefix, binary := strings.CutSuffix(unit, "i"); binary {
		return amount * math.Pow(1024, float64(strings.Index("KMGTPE", prefix)+1))
	}
	return amount * math.Pow(1000, float64(strings.Index("num kMGTPE", cmp.Or(unit, " "))-3))
}
