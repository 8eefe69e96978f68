package rolling

import "testing"

func TestLimit(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"1": 1, "7": 7, "10%": 2, "1%": 1, "100%": 25} {
		limit, err := ParseMaxUnavailable(text)
		if got := limit.WorkerCount(25); err != nil || got != want {
			t.Errorf("%s of 25 is %d, want %d", text, got, want)
		}
	}
	for _, text := range []string{"", "0", "-1", "0%", "101%", "1.5", "%", "two"} {
		if _, err := ParseMaxUnavailable(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
