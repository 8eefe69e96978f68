package reflow

import (
	"regexp"
	"slices"
	"strings"
)

// columnGap separates the columns in all tables that gen prints.
const columnGap = "  "

// table is a text table: an upper-case header line, and the rows that are aligned with it.
type table struct {
	lines []string
	rows  [][]string
}

var (
	headerLinePattern  = regexp.MustCompile(`^[A-Z]+(?: [A-Z]+)*(?:  +[A-Z]+(?: [A-Z]+)*)+ *$`)
	columnTitlePattern = regexp.MustCompile(`[A-Z]+(?: [A-Z]+)*`)
)

// parseTable returns the table that starts at lines[0], if that line is a table header.
func parseTable(lines []string) (t table, found bool) {
	if !headerLinePattern.MatchString(lines[0]) {
		return t, false
	}
	var starts []int
	for _, span := range columnTitlePattern.FindAllStringIndex(lines[0], -1) {
		starts = append(starts, span[0])
	}
	for _, line := range lines {
		row, isAligned := splitCells([]rune(line), starts)
		if !isAligned {
			break
		}
		t.lines = append(t.lines, line)
		t.rows = append(t.rows, row)
	}
	return t, true
}

func splitCells(line []rune, starts []int) (cells []string, isAligned bool) {
	if len(line) <= starts[1] {
		return nil, false
	}
	for i, start := range starts {
		end := len(line)
		if i+1 < len(starts) {
			end = min(starts[i+1], end)
		}
		cell := string(line[min(start, end):end])
		if end < len(line) && !strings.HasSuffix(cell, columnGap) {
			return nil, false
		}
		cells = append(cells, strings.TrimSpace(cell))
	}
	return cells, true
}

// fitToWidth narrows the table by wrapping the cells of its widest columns. If the last column holds prose and would
// become too narrow, that text moves below its row.
func (t table) fitToWidth(width int) []string {
	if !slices.ContainsFunc(t.lines, func(line string) bool { return visibleLength(strings.TrimRight(line, " ")) > width }) {
		return trimTrailingSpaces(t.lines)
	}
	last := len(t.rows[0]) - 1
	natural, _ := t.measureColumns(last + 1)
	widths, fits := t.shrinkColumns(last+1, width)
	if (fits && widths[last] >= minTextWidth) || natural[last] <= minTextWidth {
		return t.renderRows(widths, func(int) []string { return nil })
	}
	widths, _ = t.shrinkColumns(last, width)
	return t.renderRows(widths, func(row int) []string {
		if row == 0 || t.rows[row][last] == "" {
			return nil
		}
		return wrapLines("    ", "    ", t.rows[row][last], width)
	})
}

// measureColumns returns the width of the longest cell and of the longest word in each column, up to the given number
// of columns.
func (t table) measureColumns(columns int) (cell, word []int) {
	cell = make([]int, columns)
	word = make([]int, columns)
	for _, row := range t.rows {
		for i, text := range row[:columns] {
			cell[i] = max(cell[i], visibleLength(text))
			for _, w := range splitUnbreakableWords(text) {
				word[i] = max(word[i], visibleLength(w))
			}
		}
	}
	return cell, word
}

func (t table) shrinkColumns(columns, width int) (widths []int, fits bool) {
	widths, least := t.measureColumns(columns)
	excess := len(columnGap)*(columns-1) - width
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

func (t table) renderRows(widths []int, below func(row int) []string) (lines []string) {
	for r, row := range t.rows {
		var rowLines []string
		start := 0
		for i, width := range widths {
			for n, part := range wrapLines("", "", row[i], width) {
				if n == len(rowLines) {
					rowLines = append(rowLines, "")
				}
				rowLines[n] += strings.Repeat(" ", start-visibleLength(rowLines[n])) + part
			}
			start += width + len(columnGap)
		}
		lines = slices.Concat(lines, trimTrailingSpaces(rowLines), below(r))
	}
	return lines
}

func trimTrailingSpaces(lines []string) (all []string) {
	for _, line := range lines {
		all = append(all, strings.TrimRight(line, " "))
	}
	return all
}
