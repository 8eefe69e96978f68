package main

import (
	"os"
	"regexp"
	"testing"
)

// TestNotOfGen: the answers to commands of other tools name pages that exist, and no word of theirs is a command.
func TestNotOfGen(t *testing.T) {
	t.Parallel()
	commands := map[string]bool{}
	for _, c := range newRoot(newServices(released(""))).Commands() {
		commands[c.Name()] = true
	}
	page, named := regexp.MustCompile(`docs/([a-z/-]+\.md)`), 0
	for word, way := range unknownCommandAdvice {
		if commands[word] || commandSynonyms[word] != "" {
			t.Errorf("%s has two meanings", word)
		}
		for _, match := range page.FindAllStringSubmatch(way, -1) {
			named++
			if _, err := os.Stat("../../docs/" + match[1]); err != nil {
				t.Errorf("gen %s names a page that is not there: %v", word, err)
			}
		}
	}
	if named == 0 {
		t.Error("no answer names a page")
	}
}
