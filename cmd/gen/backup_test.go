//go:build linux

package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	archives "muster/test/released"
	"muster/test/support/etcdtest"
	"muster/test/support/planetest"
)

// makes writes a backup as a control plane makes it, without gen.
func (d *desk) makes(p *planetest.Plane, file string) {
	d.t.Helper()
	identity, err := backup.ParseIdentity(d.authority.BackupKey())
	d.must(err)
	var made bytes.Buffer
	d.must(p.Backup(d.t.Context(), rendezvous.BackupRequest{Recipient: identity.Recipient().String()}, &made))
	d.must(os.WriteFile(d.path(file), made.Bytes(), 0o600))
}

func (d *desk) setRevision(revision int) {
	d.plane.SetDatabase(etcdtest.Database(d.t, revision, make([]byte, 300)))
}

func (d *desk) damage() {
	d.plane.SetDatabase(etcdtest.Damaged(etcdtest.Database(d.t, 200, make([]byte, 300)), 20))
}

func TestNightlyBackupReplacesItsFile(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.must(os.WriteFile(d.path("file"), nil, 0o600))
	d.must(os.Symlink("file", d.path("link")))
	for _, revision := range []int{100, 100, 101, 5000} {
		d.setRevision(revision)
		d.gen(0, `wrote file`, "backup", "link")
		d.gen(0, fmt.Sprintf(`revision %d,`, revision), "backup", "-check", "file")
	}
	d.damage()
	d.makes(d.plane, "file")
	d.setRevision(5001)
	d.gen(0, `wrote file`, "backup", "file")
	if left, _ := filepath.Glob(d.path("*.age")); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

// A release wrote this backup, without the fields that came later.
func TestReleasedBackupIsGoodRestoredAndReplaced(t *testing.T) {
	t.Parallel()
	stored := archives.Unpack(t) + "/a96065f8/operated/"
	dir := t.TempDir()
	files, _ := filepath.Glob(stored + "*.age")
	for from, to := range map[string]string{stored + "cluster.secrets": "cluster.secrets", files[0]: "file"} {
		if data, err := os.ReadFile(from); err != nil || os.WriteFile(filepath.Join(dir, to), data, 0o600) != nil {
			t.Fatalf("%s is not copied: %v", from, err)
		}
	}
	d := deskIn(t, dir)
	d.gen(0, `file is good.*revision \d+\n +revoked: +not recorded`, "backup", "-check", "file")

	file := d.read("file")
	identity, err := backup.ParseIdentity(d.authority.BackupKey())
	d.must(err)
	key, err := backup.ExtractFileKey(strings.NewReader(file), identity)
	d.must(err)
	mark := backup.RestoreMarker{SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(file))), Size: int64(len(file))}
	blank := planetest.New(t, d.authority, "cp1")
	blank.Joined.Store(false)
	blank.WriteJSON(backup.RestoreMarkerPath, mark)
	d.must(blank.Restore(key, strings.NewReader(file)))
	d.must(blank.RestoreBeforeInit(mark, t.TempDir()))

	d.plane.Write("pki/sa.pub", []byte(d.read(blank.Path("pki/sa.pub"))))
	d.gen(0, `wrote file`, "backup", "file")
}

func TestBackupThatIsNeededIsNotReplaced(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for _, c := range []struct {
		why    string
		change func()
	}{
		{"belongs to another cluster .* may be an empty one", func() { d.makes(planetest.New(t, d.authority, "cp1"), "file") }},
		{"etcd had no leader", func() { d.plane.Leaderless.Store(true) }},
		{"etcd had the alarm CORRUPT", func() { d.plane.Corrupt.Store(true) }},
		{"newer data, up to etcd's revision 100", func() { d.setRevision(99) }},
		{"cannot be read.*cut short", func() { d.must(os.Truncate(d.path("file"), 1000)) }},
		{"key of this cluster does not open it", func() {
			//lint:ignore SA1019 the secrets file derives an X25519 key for backups
			other, err := age.GenerateX25519Identity()
			d.must(err)
			var file bytes.Buffer
			w, err := age.Encrypt(&file, other.Recipient())
			d.must(err)
			d.must(w.Close())
			d.must(os.WriteFile(d.path("file"), file.Bytes(), 0o600))
		}},
	} {
		d.plane.Leaderless.Store(false)
		d.plane.Corrupt.Store(false)
		d.setRevision(100)
		d.makes(d.plane, "file")
		c.change()
		before := d.read("file")
		said := d.gen(3, `file is not replaced: [^\n]*`+c.why+`.*add -replace`, "backup", "file")
		if d.read("file") != before {
			t.Errorf("%s: the file is replaced", c.why)
		}
		fresh := regexp.MustCompile(`The new backup is in (\S+):`).FindStringSubmatch(said)[1]
		if d.plane.Corrupt.Load() {
			d.gen(3, `is whole, but its data may be damaged.*alarm CORRUPT.*keep an older backup`, "backup", "-check", fresh)
		} else {
			d.gen(0, `is good`, "backup", "-check", fresh)
		}
		d.gen(0, `wrote file`, "backup", "-replace", "file")
		if d.read("file") == before {
			t.Errorf("%s: -replace leaves the file", c.why)
		}
	}
}

// restoreFrom lets a blank machine restore a backup, and gives its database to the control plane that answers.
func (d *desk) restoreFrom(name string) {
	d.t.Helper()
	file := d.read(name)
	identity, err := backup.ParseIdentity(d.authority.BackupKey())
	d.must(err)
	key, err := backup.ExtractFileKey(strings.NewReader(file), identity)
	d.must(err)
	mark := backup.RestoreMarker{SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(file))), Size: int64(len(file)), Began: time.Now().Unix()}
	blank := planetest.New(d.t, d.authority, "cp1")
	blank.Joined.Store(false)
	blank.WriteJSON(backup.RestoreMarkerPath, mark)
	d.must(blank.Restore(key, strings.NewReader(file)))
	etcd := d.t.TempDir()
	d.must(blank.RestoreBeforeInit(mark, etcd))
	d.plane.SetDatabase([]byte(d.read(filepath.Join(etcd, "member/snap/db"))))
}

// The nightly file is of Friday, and may be the only copy of what the cluster has lost since.
func TestNightlyBackupKeepsWhatTheNewOneLacks(t *testing.T) {
	t.Parallel()
	large := bytes.Repeat([]byte("object"), 2000)
	for _, c := range []struct {
		name, why string
		change    func(*desk)
	}{
		{"a restore", "the cluster was restored since", func(d *desk) { d.restoreFrom("monday") }},
		{"another cluster ID", "the cluster was restored since", func(d *desk) {
			d.plane.Restored.Store(true)
			d.setRevision(600)
		}},
		{"a page of zeros", "its database has no pages of zeros", func(d *desk) {
			d.plane.SetDatabase(etcdtest.Database(d.t, 501, append(large, make([]byte, 2*etcdtest.PageSize)...)))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := newDesk(t)
			d.makes(d.plane, "monday")
			d.setRevision(500)
			d.gen(0, `wrote nightly`, "backup", "nightly")
			d.gen(0, `wrote far/`, "backup", "far/")
			friday := d.read("nightly")
			c.change(d)
			d.gen(0, `warning: keep far/k8s_\S+: `+c.why, "backup", "far/")
			d.gen(0, `wrote nightly.*warning: the former nightly is kept as k8s_\S+: `+c.why, "backup", "nightly")
			d.gen(0, `wrote nightly`, "backup", "nightly")
			kept, _ := filepath.Glob(d.path("*.age"))
			if len(kept) != 1 || d.read(kept[0]) != friday || d.read("nightly") == friday {
				t.Errorf("after two nights %v are kept", kept)
			}
		})
	}
}

func TestPagesOfZerosAreNotCalledGood(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.plane.SetDatabase(etcdtest.Database(t, 5, make([]byte, 3*etcdtest.PageSize)))
	d.gen(0, `wrote file.*warning: .*pages of zeros`, "backup", "file")
	d.gen(0, `file is whole, but its data may be damaged.*warning: .*pages of zeros`, "backup", "-check", "file")
}

// The link leads to a disk that is not mounted at the moment.
func TestFileThatCannotBeReadIsNotReplaced(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.must(os.Symlink("nas/file", d.path("link")))
	d.gen(3, `link is not replaced: it cannot be read.*The new backup is in k8s_`, "backup", "link")
	if _, err := os.Readlink(d.path("link")); err != nil {
		t.Error(err)
	}
}

// Somebody means gen backup -check FILE, and forgets -check.
func TestBackupWithATimeInItsNameIsNotReplaced(t *testing.T) {
	t.Parallel()
	const file = "k8s_20261201T030405Z_cp1.tar.gz.age"
	d := newDesk(t)
	d.gen(0, `wrote `+file, "backup", file)
	before := d.read(file)
	d.gen(3, `backup -check `+file+`.*-replace`, "backup", file)
	if d.read(file) != before {
		t.Error("the file is replaced")
	}
	d.gen(0, `wrote `+file, "backup", "-replace", file)
	d.gen(2, `-replace is for fetching`, "backup", "-replace", "-check", file)
}

func TestBackupsInAFolderAllStay(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	for range 2 {
		d.runs = 0 // within one second
		if said := d.gen(0, `wrote far/`, "backup", "far/"); strings.Contains(said, "warning: keep") {
			t.Error(said)
		}
	}
	d.replace(planetest.New(t, d.authority, "cp1"))
	d.gen(0, `warning: keep far/k8s_\S+: it belongs to another cluster`, "backup", "far")
	if all, _ := filepath.Glob(d.path("far/*")); len(all) != 3 {
		t.Errorf("the folder has %v", all)
	}
}

func TestDamagedDatabaseIsNotCalledGood(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.gen(0, ``, "backup", "file")
	before := d.read("file")
	d.damage()
	d.gen(3, `file is not written.*the backup of cp1 is not kept: etcd's database in this backup is damaged`, "backup", "-replace", "file")
	if left, _ := filepath.Glob(d.path("*.age")); d.read("file") != before || len(left) > 0 {
		t.Errorf("the good backup is lost, or %v is left", left)
	}
	d.makes(d.plane, "damaged")
	d.gen(3, `database in this backup is damaged: page \d+.*an older one`, "backup", "-check", "damaged")
	d.gen(3, `database in this backup is damaged`, "restore", "damaged")
}

func TestSoundMemberMakesTheBackup(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	first, firstAddress := d.plane, d.address
	d.address = "127.0.0.1:0"
	d.boot(planetest.New(t, d.authority, "cp1"))
	d.setRevision(777)
	d.address = firstAddress + "," + d.address
	first.Corrupt.Store(true)
	d.gen(0, `revision 777`, "backup", "file")
	first.Corrupt.Store(false)
	d.plane = first
	d.damage()
	d.gen(0, `revision 777.*warning: the backup of cp1 is not kept`, "backup", "file")
}

func TestCheckTellsBackupsApart(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	d.plane.Revoked.Store(&rendezvous.Revocations{Nodes: []string{"cp7"}, Pools: []string{"spot"}})
	d.makes(d.plane, "one")
	d.makes(planetest.New(t, d.authority, "cp1"), "other")
	cluster := regexp.MustCompile(`cluster: +CA (\w{16}) of 20.*, service account key (\w{16})\n`)
	one := cluster.FindStringSubmatch(d.gen(0, fmt.Sprintf(`revision 100, cluster ID deadbeef\n.*nodes/cp7 and pools/spot\n.*%x\n`,
		sha256.Sum256([]byte(d.read("one")))), "backup", "-check", "one"))
	other := cluster.FindStringSubmatch(d.gen(0, `revoked: +not recorded`, "backup", "-check", "other"))
	if one == nil || other == nil || one[1] == other[1] || one[2] == other[2] {
		t.Errorf("two clusters are %q and %q", one, other)
	}
}

// The signer is in no spec any more. It chooses the time, the keys and the data.
func TestSignerOutsideTheSpecIsNotCalledGood(t *testing.T) {
	t.Parallel()
	d := newDesk(t)
	removed := planetest.New(t, d.authority, "removed")
	removed.Now = func() time.Time { return d.options(io.Discard).now().AddDate(1, 0, 0) }
	d.makes(removed, "file")
	d.gen(3, `its signer removed is not a control plane of the spec.*add -signer removed`, "backup", "-check", "file")
	d.gen(3, `add -signer removed`, "restore", "-signer", "cp1", "file")
	d.gen(0, `file is good.*warning: its time is in the future`, "backup", "-check", "-signer", "removed", "file")
	d.gen(3, `file is good.*cp1 answers`, "restore", "-signer", "removed", "file")
	d.plane.Now = d.options(io.Discard).now
	if said := d.gen(0, ``, "backup", "own"); strings.Contains(said, "future") {
		t.Error(said)
	}
}
