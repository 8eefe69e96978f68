package reflow

import (
	"regexp"
	"slices"
	"strings"
)

// gap is the space between two columns, as all tables of gen have it.
const gap = "  "

// table is a header in capitals, and the rows that are aligned with it.
type table struct {
	lines []string
	rows  [][]string
}

var (
	header = regexp.MustCompile(`^[A-Z]+(?: [A-Z]+)*(?:  +[A-Z]+(?: [A-Z]+)*)+ *$`)
	title  = regexp.MustCompile(`[A-Z]+(?: [A-Z]+)*`)
)

// tableAt returns the table that starts in the first line.
func tableAt(lines []string) (t table, found bool) {
	if !header.MatchString(lines[0]) {
		return t, false
	}
	var starts []int
	for _, span := range title.FindAllStringIndex(lines[0], -1) {
		starts = append(starts, span[0])
	}
	for _, line := range lines {
		row, isAligned := cellsOf([]rune(line), starts)
		if !isAligned {
			break
		}
		t.lines = append(t.lines, line)
		t.rows = append(t.rows, row)
	}
	return t, true
}

func cellsOf(line []rune, starts []int) (cells []string, isAligned bool) {
	if len(line) <= starts[1] {
		return nil, false
	}
	for i, start := range starts {
		end := len(line)
		if i+1 < len(starts) {
			end = min(starts[i+1], end)
		}
		cell := string(line[min(start, end):end])
		if end < len(line) && !strings.HasSuffix(cell, gap) {
			return nil, false
		}
		cells = append(cells, strings.TrimSpace(cell))
	}
	return cells, true
}

// fit wraps the cells of the widest columns. If the last column has running text and too little room, that text goes
// below its row.
func (t table) fit(width int) []string {
	if !slices.ContainsFunc(t.lines, func(line string) bool { return length(strings.TrimRight(line, " ")) > width }) {
		return trimmed(t.lines)
	}
	last := len(t.rows[0]) - 1
	natural, _ := t.measure(last + 1)
	widths, fits := t.narrowed(last+1, width)
	if (fits && widths[last] >= minText) || natural[last] <= minText {
		return t.lay(widths, func(int) []string { return nil })
	}
	widths, _ = t.narrowed(last, width)
	return t.lay(widths, func(row int) []string {
		if row == 0 || t.rows[row][last] == "" {
			return nil
		}
		return hang("    ", "    ", t.rows[row][last], width)
	})
}

// measure returns the widths of the longest cell and of the longest word in each of the first columns.
func (t table) measure(columns int) (cell, word []int) {
	cell = make([]int, columns)
	word = make([]int, columns)
	for _, row := range t.rows {
		for i, text := range row[:columns] {
			cell[i] = max(cell[i], length(text))
			for _, w := range words(text) {
				word[i] = max(word[i], length(w))
			}
		}
	}
	return cell, word
}

func (t table) narrowed(columns, width int) (widths []int, fits bool) {
	widths, least := t.measure(columns)
	excess := len(gap)*(columns-1) - width
	for _, w := range widths {
		excess += w
	}
	for ; excess > 0; excess-- {
		widest := -1
		for i, w := range widths {
			if w > least[i] && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return widths, false
		}
		widths[widest]--
	}
	return widths, true
}

func (t table) lay(widths []int, below func(row int) []string) (lines []string) {
	for r, row := range t.rows {
		var rowLines []string
		start := 0
		for i, width := range widths {
			for n, part := range hang("", "", row[i], width) {
				if n == len(rowLines) {
					rowLines = append(rowLines, "")
				}
				rowLines[n] += strings.Repeat(" ", start-length(rowLines[n])) + part
			}
			start += width + len(gap)
		}
		lines = slices.Concat(lines, trimmed(rowLines), below(r))
	}
	return lines
}

func trimmed(lines []string) (all []string) {
	for _, line := range lines {
		all = append(all, strings.TrimRight(line, " "))
	}
	return all
}
