package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"muster/test/released"
)

func madeOn(day int) Contents {
	return Contents{Description: Description{Cluster: "k8s", Node: "cp1", Time: time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC)}}
}

func nameOn(day int) string { return madeOn(day).FileName() }

func writeText(w io.Writer) error {
	_, err := io.WriteString(w, "whole")
	return err
}

// has demands that a folder has exactly these files, hidden ones included.
func has(t *testing.T, f Dir, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(string(f))
	must(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if strings.Join(names, " ") != strings.Join(want, " ") {
		t.Errorf("the folder has %v, want %v", names, want)
	}
}

func TestFolderKeepsTheNewest(t *testing.T) {
	f := Dir(t.TempDir())
	for _, name := range []string{"mine" + fileSuffix, "." + nameOn(1) + ".PART"} {
		must(t, os.WriteFile(filepath.Join(string(f), name), nil, 0o600))
	}
	for day := 11; day <= 15; day++ {
		_, err := f.Add(madeOn(day), "", 3, writeText)
		must(t, err)
	}
	has(t, f, nameOn(13), nameOn(14), nameOn(15), "mine"+fileSuffix)
	if _, err := f.Add(madeOn(16), "", 3, func(w io.Writer) error { return errors.Join(writeText(w), errSnapshotDamaged) }); err == nil {
		t.Error("a failure is not reported")
	}
	has(t, f, nameOn(13), nameOn(14), nameOn(15), "mine"+fileSuffix)
	path, err := f.Add(madeOn(2), "", 3, writeText) // the clock went back
	must(t, err)
	has(t, f, nameOn(2), nameOn(14), nameOn(15), "mine"+fileSuffix)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup: %v, %v", info, err)
	}
}

// The release a035e59e wrote this list. Its backups have no history, and go one by one.
func TestListOfAnEarlierRelease(t *testing.T) {
	f := Dir(t.TempDir())
	list, err := os.ReadFile(released.Unpack(t) + "/a035e59e/control-plane/backups.own.json")
	must(t, err)
	must(t, os.WriteFile(f.indexPath(), []byte(strings.ReplaceAll(string(list), "/var/lib/muster/backups", string(f))), 0o600))
	for day := 1; day <= 2; day++ {
		must(t, os.WriteFile(filepath.Join(string(f), nameOn(day)), nil, 0o600))
	}
	for day := 3; day <= 4; day++ {
		c := madeOn(day)
		c.EtcdCluster = "deadbeef"
		_, err := f.Add(c, "", 2, writeText)
		must(t, err)
		has(t, f, nameOn(day-1), nameOn(day))
	}
}

// Another machine may be writing its backup, or have the same names and make one in the same second.
func TestSharedFolder(t *testing.T) {
	f, part := Dir(t.TempDir()), ".k8s_20270101T000000Z_cp2"+fileSuffix+".PART"
	for _, name := range []string{nameOn(1), part} {
		must(t, os.WriteFile(filepath.Join(string(f), name), nil, 0o600))
	}
	if _, err := f.Add(madeOn(1), "", 1, writeText); err == nil {
		t.Error("the other machine's backup is replaced")
	}
	_, err := f.Add(madeOn(2), "", 1, writeText)
	must(t, err)
	has(t, f, part, nameOn(1), nameOn(2))
}

func TestFolderThatWasNotMounted(t *testing.T) {
	f, away := Dir(t.TempDir()), filepath.Join(t.TempDir(), "away")
	add := func(day int) {
		_, err := f.Add(madeOn(day), "", 2, writeText)
		must(t, err)
	}
	add(1)
	add(2)
	must(t, os.Rename(string(f), away))
	add(3)
	must(t, errors.Join(os.RemoveAll(string(f)), os.Rename(away, string(f))))
	add(4)
	has(t, f, nameOn(2), nameOn(4))
}

func TestKilledWhileWriting(t *testing.T) {
	const variable = "MUSTER_TEST_FOLDER"
	if f := Dir(os.Getenv(variable)); f != "" {
		_, err := f.Lock()
		must(t, err)
		_, err = f.Add(madeOn(2), "", 1, func(w io.Writer) error {
			fmt.Println(writeText(w))
			time.Sleep(time.Minute)
			return nil
		})
		t.Fatalf("nobody has killed this process: %v", err)
	}
	f := Dir(t.TempDir())
	_, err := f.Add(madeOn(1), "", 1, writeText)
	must(t, err)
	child := exec.Command(os.Args[0], "-test.run=^TestKilledWhileWriting$")
	child.Env = append(os.Environ(), variable+"="+string(f))
	out, err := child.StdoutPipe()
	must(t, err)
	must(t, child.Start())
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "<nil>\n" {
		t.Errorf("the child says %q, %v", line, err)
	}
	if _, err := f.Lock(); err == nil {
		t.Error("two programs have the lock")
	}
	must(t, child.Process.Kill())
	_ = child.Wait() // it was killed
	if kept, err := f.List(); err != nil || len(kept) != 1 || filepath.Base(kept[0].Path) != nameOn(1) {
		t.Errorf("after the kill: %v, %v", kept, err)
	}
	unlock, err := f.Lock()
	must(t, err)
	defer unlock()
	_, err = f.Add(madeOn(3), "", 2, writeText)
	must(t, err)
	has(t, f, nameOn(1), nameOn(3))
}
