package operator_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"muster/internal/rendezvous/backup"
	"muster/test/support/planetest"
)

// timer plays the timer of a machine, with a clock of its own.
type timer struct {
	*planetest.Plane
	t        *testing.T
	now      time.Time
	commands []string
	failure  error
}

func newTimer(t *testing.T) *timer {
	p, identity := newPlane(t, "cp1")
	p.WriteJSON(backup.SettingsPath, backup.Settings{Recipient: identity.Recipient().String(), EveryHours: 12, Keep: 5,
		Command: "cp {} far"})
	timer := &timer{Plane: p, t: t, now: time.Date(2027, 1, 1, 0, 0, 30, 0, time.UTC)}
	p.Now = func() time.Time { return timer.now }
	return timer
}

// fire runs the timer every hour, and returns the last error. systemd is not exact to the second.
func (t *timer) fire(hours int) (err error) {
	for range hours {
		err = t.RunLocalBackup(t.t.Context(), true, func(_ context.Context, command string) error {
			t.commands = append(t.commands, command)
			return t.failure
		})
		t.now = t.now.Add(time.Hour - 100*time.Millisecond)
	}
	return err
}

func (t *timer) kept() (times string) {
	kept, err := backup.Dir(t.Config.Backups()).List()
	must(t.t, err)
	for _, k := range kept {
		times += k.Time.Format("2/15 ")
	}
	return times
}

func TestEveryTwelveHoursAndFiveStay(t *testing.T) {
	timer := newTimer(t)
	timer.Encrypts(planetest.Secret)
	must(t, timer.fire(4*24))
	if got := timer.kept(); got != "2/12 3/00 3/12 4/00 4/12 " || len(timer.commands) != 8 ||
		timer.commands[0] != "cp "+timer.Path("state/backups/k8s_20270101T000030Z_cp1.tar.gz.age")+" far" {
		t.Errorf("kept are %s, and the commands were %q", got, timer.commands)
	}
	if h := timer.Health(t.Context()); !h.Backups.Copied || h.Backups.Last.Day() != 4 || !h.Etcd.HasLeader || len(h.Problems) > 0 ||
		h.CA.File != "ca.crt" || h.CA.NotAfter.IsZero() {
		t.Errorf("the health is %+v", h)
	}
	must(t, filepath.WalkDir(timer.Path("state"), func(path string, d fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(path); bytes.Contains(data, []byte(planetest.Secret)) || bytes.Contains(data, []byte("PRIVATE KEY")) {
			t.Errorf("%s has a secret that everybody can read", path)
		}
		return err
	}))
}

// People restore an old backup by hand, or make a new cluster on this machine. Its folder stays.
func TestLastBackupBeforeARestoreStays(t *testing.T) {
	timer := newTimer(t)
	must(t, timer.fire(2*24))
	timer.Restored.Store(true)
	must(t, timer.fire(3*24))
	if got := timer.kept(); got != "2/12 3/12 4/00 4/12 5/00 5/12 " {
		t.Errorf("after a restore are kept %s", got)
	}
	timer.Write("pki/sa.pub", []byte("of a new cluster"))
	must(t, timer.fire(3*24))
	if got := timer.kept(); got != "2/12 5/12 6/12 7/00 7/12 8/00 8/12 " {
		t.Errorf("in a new cluster are kept %s", got)
	}
}

func TestFailuresLoseNoBackup(t *testing.T) {
	for want, fail := range map[string]func(*timer){
		"cut short or damaged":  func(t *timer) { t.Breaks.Store(true) },
		"no leader":             func(t *timer) { t.Leaderless.Store(true) },
		"CORRUPT":               func(t *timer) { t.Corrupt.Store(true) },
		"etcd does not answer":  func(t *timer) { t.Stop() },
		"a backup is worthless": func(t *timer) { t.Encrypts(""); must(t.t, os.Remove(t.Path("encryption.yaml"))) },
	} {
		timer := newTimer(t)
		must(t, timer.fire(1))
		fail(timer)
		err := timer.fire(70)
		if noted := timer.Health(t.Context()).Backups.Failure; err == nil || !strings.Contains(noted, want) || timer.kept() != "1/00 " {
			t.Errorf("%s: %v, noted is %q, kept are %s", want, err, noted, timer.kept())
		}
	}
}

func TestFailedCopyIsRepeated(t *testing.T) {
	timer := newTimer(t)
	timer.failure = errors.New("no route")
	err := timer.fire(3)
	if h := timer.Health(t.Context()).Backups; err == nil || h.Copied || h.Failure != "backup.command failed: no route" {
		t.Errorf("%v, and the health is %+v", err, h)
	}
	timer.failure = nil
	must(t, timer.fire(3))
	if h := timer.Health(t.Context()).Backups; !h.Copied || h.Failure != "" || len(timer.commands) != 4 || timer.kept() != "1/00 " {
		t.Errorf("the health is %+v after %q, kept are %s", h, timer.commands, timer.kept())
	}
}

func TestClockThatWasAhead(t *testing.T) {
	timer := newTimer(t)
	timer.now = timer.now.AddDate(0, 0, 20)
	must(t, timer.fire(1))
	timer.now = timer.now.AddDate(0, 0, -20)
	must(t, timer.fire(14))
	if got := timer.kept(); got != "21/00 1/01 1/13 " {
		t.Errorf("kept are %s", got)
	}
}

func TestBackupsFromTheFutureDoNotFillAllPlaces(t *testing.T) {
	timer := newTimer(t)
	timer.now = timer.now.AddDate(0, 0, 20)
	must(t, timer.fire(60))
	timer.now = timer.now.AddDate(0, 0, -20)
	must(t, timer.fire(60))
	if got := timer.kept(); got != "3/12 4/00 4/12 5/00 5/12 " {
		t.Errorf("kept are %s", got)
	}
}

func namesIn(t *testing.T, folder string) (names []string) {
	entries, err := os.ReadDir(folder)
	must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// setUp says that the first boot ended at this time.
func (t *timer) setUp(at time.Time) {
	t.Config.Done = t.Path("state/bootstrap.done")
	t.Write("state/bootstrap.done", nil)
	must(t.t, os.Chtimes(t.Config.Done, at, at))
}

// put adds files that this installation has not listed.
func (t *timer) put(names ...string) {
	for _, name := range names {
		t.Write("state/backups/"+name, []byte("not listed"))
	}
}

func (t *timer) wantFiles(others []string, own int) {
	t.t.Helper()
	names := namesIn(t.t, t.Config.Backups())
	if len(names) != len(others)+own || slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(names, name) }) {
		t.t.Errorf("the folder has %v, want %v and %d more", names, others, own)
	}
}

// The folder is on a server. A blank machine has the names of a lost one, and makes an empty cluster.
func TestBackupsOfOthersAreLeftAlone(t *testing.T) {
	timer := newTimer(t)
	timer.setUp(timer.now.Add(-time.Minute))
	others := []string{"staging_20270101T000000Z_cp1.tar.gz.age", "k8s_20270101T000000Z_cp2.tar.gz.age",
		"$(touch ran)_20270101T000000Z_x.tar.gz.age", "k8s_20261231T230000Z_cp1.tar.gz.age"}
	for day := 10; day < 20; day++ {
		others = append(others, fmt.Sprintf("k8s_202612%dT000000Z_cp1.tar.gz.age", day))
	}
	timer.put(others...)
	if h := timer.Health(t.Context()).Backups; !h.Last.IsZero() {
		t.Errorf("before its first backup the health is %+v", h)
	}
	must(t, timer.fire(1))
	timer.wantFiles(others, 1)
	others = append(others, "k8s_20270101T003000Z_cp1.tar.gz.age") // the lost machine is on again
	timer.put(others...)
	must(t, timer.fire(4*24))
	timer.wantFiles(others, 5)
	for _, command := range timer.commands {
		if slices.ContainsFunc(others, func(name string) bool { return strings.Contains(command, name) }) {
			t.Errorf("it ran %s", command)
		}
	}
}

// An earlier release kept no list. Its backups count, and go one by one, unless the folder is on another file system.
func TestBackupsOfAnEarlierRelease(t *testing.T) {
	earlier := []string{"k8s_20261231T120000Z_cp1.tar.gz.age", "k8s_20261231T230000Z_cp1.tar.gz.age"}
	timer := newTimer(t)
	timer.setUp(timer.now.AddDate(0, -1, 0))
	timer.put(earlier...)
	timer.Write("state/backups.json", fmt.Appendf(nil, `{"copied":%q}`, timer.Path("state/backups/"+earlier[1])))
	if h := timer.Health(t.Context()).Backups; h.Last.Hour() != 23 || !h.Copied {
		t.Errorf("before the first run the health is %+v", h)
	}
	must(t, timer.fire(1)) // their key is not known, so one is due
	timer.wantFiles(earlier, 1)
	timer.Write("state/backups.own.json", []byte("damaged"))
	must(t, timer.fire(26))
	timer.wantFiles(earlier[1:], 4)

	timer = newTimer(t)
	timer.Config.Done = os.DevNull
	info, err := os.Stat(os.DevNull)
	must(t, err)
	timer.now = info.ModTime().AddDate(1, 0, 0)
	earlier = []string{backup.Description{Cluster: "k8s", Node: "cp1", Time: timer.now.Add(-time.Hour)}.FileName()}
	timer.put(earlier...)
	must(t, timer.fire(4*24))
	timer.wantFiles(earlier, 5)
}

func TestNewKeyMakesABackupDue(t *testing.T) {
	timer := newTimer(t)
	must(t, timer.fire(1))
	//lint:ignore SA1019 the secrets file derives an X25519 key for backups
	identity, err := age.GenerateX25519Identity()
	must(t, err)
	timer.WriteJSON(backup.SettingsPath, backup.Settings{Recipient: identity.Recipient().String(), EveryHours: 12, Keep: 5,
		Command: "{}"})
	if h := timer.Health(t.Context()).Backups; !h.Last.IsZero() || h.Copied {
		t.Errorf("the new secrets open no backup, and the health is %+v", h)
	}
	must(t, timer.fire(3))
	if len(timer.commands) != 2 {
		t.Fatalf("the commands were %q", timer.commands)
	}
	data, err := os.ReadFile(timer.commands[1])
	must(t, err)
	_, err = age.Decrypt(bytes.NewReader(data), identity)
	must(t, err)
}

func bash(ctx context.Context, command string) error {
	return exec.CommandContext(ctx, "/bin/bash", "-ec", command).Run()
}

func TestBackupsByHandOfACorruptMemberRemoveNone(t *testing.T) {
	timer := newTimer(t)
	must(t, timer.fire(60))
	good := namesIn(t, timer.Config.Backups())
	timer.Corrupt.Store(true)
	must(t, timer.RunLocalBackup(t.Context(), false, func(context.Context, string) error { return nil }))
	timer.wantFiles(good, 1)
}

// Each command leaves exactly the new backup at the other end, and in the machine's folder.
func TestCommands(t *testing.T) {
	for _, command := range []string{
		`rm old; cp {} .`, `rm old; cp "{}" .`, `rm old; cp '{}' .`, `rm old; sh -c 'cp {} .'`, `BACKUP=.; rm old; cp {} $BACKUP`,
		`cp {} . && find . -type f -mtime +30 -exec rm -f {} \;`, `find . -type f -execdir rm '{}' ';' && cp {} .`,
		"find . -type f -exec \\\n rm {} +\ncp {} .", `rm old; find {} -exec cp {} . \;`,
	} {
		timer, far := newTimer(t), t.TempDir()
		must(t, os.WriteFile(far+"/old", nil, 0o600))
		must(t, os.Chtimes(far+"/old", time.Time{}, time.Now().AddDate(0, -2, 0)))
		_, identity := newPlane(t, "cp1")
		timer.WriteJSON(backup.SettingsPath, backup.Settings{Recipient: identity.Recipient().String(), EveryHours: 12, Keep: 5,
			Command: "cd '" + far + "'\n" + command})
		err := timer.RunLocalBackup(t.Context(), true, bash)
		if here, there := namesIn(t, timer.Config.Backups()), namesIn(t, far); err != nil || len(here) != 1 || !slices.Equal(here, there) {
			t.Errorf("%s: %v; here are %v, there %v", command, err, here, there)
		}
	}
}
