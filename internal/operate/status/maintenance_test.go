package status

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"muster/internal/base/code"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

func TestMachinesUnderMaintenanceMayBeOff(t *testing.T) {
	s := soundSite()
	s.kill("cp3")
	for _, name := range []string{"cp3", "w1"} {
		s.ready[name] = false
		s.Marks[name] = rendezvous.NodeMarks{Maintenance: "since today"}
	}
	s.ready["p1"] = false
	if problems := s.Problems(s.expected); len(problems) != 1 || problems[0].Machine != "p1" {
		t.Errorf("the problems are %v, want only that of p1", problems)
	}
	if notes := s.Notes(); notes[0].Code != code.UnderMaintenance || notes[1].Machine != "w1" {
		t.Errorf("the notes are %v", notes)
	}
	var shown strings.Builder
	if err := s.WriteTable(&shown); err != nil {
		t.Fatal(err)
	}
	fmt.Fprint(&shown, s.FormatHealthTable(), s.ProblemsNotInTables(s.expected))
	if text := shown.String(); strings.Count(text, "under maintenance") != 4 || strings.Contains(text, "timeout") {
		t.Errorf("gen status shows:\n%s", text)
	}
}

// BenchmarkScale finds the problems and writes the tables. A third of the added workers is off, and a third under maintenance.
func BenchmarkScale(b *testing.B) {
	for _, machines := range []int{5, 500} {
		b.Run(fmt.Sprint(machines), func(b *testing.B) {
			s := soundSite()
			for i := len(s.Nodes); i < machines; i++ {
				name := fmt.Sprint("w", i)
				s.join(rendezvous.Node{Name: name, Role: credential.Worker, Machine: name})
				s.expected.Nodes = append(s.expected.Nodes, name)
				s.ready[name] = i%3 == 0
				if i%3 == 1 {
					s.Marks[name] = rendezvous.NodeMarks{Maintenance: "since today"}
				}
			}
			for b.Loop() {
				fmt.Fprint(io.Discard, s.WriteTable(io.Discard), s.FormatHealthTable(), s.Problems(s.expected), s.Notes())
			}
		})
	}
}
