package backup

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"muster/test/support/etcdtest"
)

// walked feeds a database in parts of this size.
func walked(data []byte, part int) (int64, error) {
	var d boltChecker
	for p := range slices.Chunk(data, part) {
		_, _ = d.Write(p) // never fails
	}
	return d.check()
}

// used returns a database after each round of writes and compactions. It has freed pages, values of several pages, and
// values that are databases themselves.
func used(t *testing.T, freelist bool, rounds int, each func(data []byte, revision int)) {
	random := rand.New(rand.NewPCG(1, 2))
	db := etcdtest.Open(t, freelist)
	revision := 0
	values := etcdtest.Database(t, 30, make([]byte, 1000))
	for range rounds {
		must(t, db.Update(func(tx *bbolt.Tx) (err error) {
			keys := tx.Bucket([]byte("key"))
			for range random.IntN(150) {
				err = errors.Join(err, keys.Delete(etcdtest.Key(random.IntN(revision+1))))
			}
			for range 1 + random.IntN(40) {
				revision++
				size := random.IntN([]int{1, 300, 300, 2000, len(values)}[random.IntN(5)])
				err = errors.Join(err, keys.Put(etcdtest.Key(revision), values[:size]))
			}
			return errors.Join(err, tx.Bucket([]byte("meta")).Put([]byte("consistent_index"), etcdtest.Key(revision)))
		}))
		each(etcdtest.Snapshot(t, db), revision)
	}
}

func TestSoundDatabasesAreWalked(t *testing.T) {
	for _, freelist := range []bool{false, true} {
		used(t, freelist, 40, func(data []byte, revision int) {
			if got, err := walked(data, 1+revision*37%9000); got != int64(revision) || err != nil {
				t.Fatalf("at revision %d, with a list of free pages %v: %d, %v", revision, freelist, got, err)
			}
		})
	}
	if got, err := walked(etcdtest.Database(t, 20_000, make([]byte, 100)), 32<<10); got != 20_000 || err != nil {
		t.Errorf("a tree of three levels: %d, %v", got, err)
	}
}

// Whatever the walk accepts, bbolt opens and checks without a complaint. bbolt ends the test with a panic if it does not.
func TestDamageThatBoltMindsIsFound(t *testing.T) {
	random, file := rand.New(rand.NewPCG(3, 4)), filepath.Join(t.TempDir(), "db")
	for _, freelist := range []bool{false, true} {
		var sound []byte
		used(t, freelist, 3, func(data []byte, _ int) { sound = data })
		refused, pages := 0, len(sound)/etcdtest.PageSize
		for range 600 {
			data := slices.Clone(sound)
			page := data[random.IntN(pages)*etcdtest.PageSize:][:etcdtest.PageSize]
			switch random.IntN(5) {
			case 0:
				clear(page[random.IntN(2)*random.IntN(len(page)):])
			case 1:
				copy(page[8:], sound[random.IntN(pages)*etcdtest.PageSize+8:]) // the right id with other contents
			default:
				page[random.IntN(16<<random.IntN(6))] ^= 1 << random.IntN(8)
			}
			if _, err := walked(data, 32<<10); errors.Is(err, ErrDatabaseDamaged) {
				refused++
				continue
			}
			must(t, os.WriteFile(file, data, 0o600))
			db, err := bbolt.Open(file, 0o600, &bbolt.Options{ReadOnly: true, PreLoadFreelist: true})
			must(t, err)
			must(t, db.View(func(tx *bbolt.Tx) error {
				for complaint := range tx.Check() {
					if !strings.Contains(complaint.Error(), "unreachable unfreed") { // that only wastes a page
						t.Errorf("the walk accepts a database of which bbolt says: %v", complaint)
					}
				}
				return nil
			}))
			must(t, db.Close())
		}
		if refused < 50 {
			t.Errorf("only %d are refused", refused)
		}
	}
}

func TestWhatIsNoDatabaseOfEtcd(t *testing.T) {
	sound, other := etcdtest.Database(t, 50, make([]byte, 300)), etcdtest.Open(t, false)
	must(t, other.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket([]byte("meta")) }))
	for want, data := range map[string][]byte{
		"does not begin like one": bytes.Repeat([]byte("text"), 5000),
		"its end is missing":      sound[:len(sound)-1],
		"no keys of etcd":         etcdtest.Snapshot(t, other),
		"cannot be read":          etcdtest.Damaged(sound, 20),
		"belong elsewhere":        bytes.Replace(sound, etcdtest.Key(1), etcdtest.Key(0), 1),
	} {
		if _, err := walked(data, 1000); !errors.Is(err, ErrDatabaseDamaged) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// etcd computes the digest of a snapshot while it sends it, so the digest says nothing about its disk.
func TestDamagedDatabaseIsNoGoodBackup(t *testing.T) {
	k, snapshot := keysOf(t, "k8s"), withDigest(etcdtest.Damaged(etcdtest.Database(t, 50, make([]byte, 300)), 20))
	var file bytes.Buffer
	err := Write(&file, k.identity.Recipient(), k.signer, sample, bytes.NewReader(snapshot), int64(len(snapshot)))
	if c, read := Read(&file, k.identity, k.trust, io.Discard); !errors.Is(err, ErrDatabaseDamaged) ||
		!errors.Is(read, ErrDatabaseDamaged) ||
		c.Node != "cp1" {
		t.Errorf("Write: %v, Read: %v, %+v", err, read, c.Description)
	}
}

func FuzzDatabase(f *testing.F) {
	f.Add(etcdtest.Database(f, 50, make([]byte, 100)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := walked(data, 5000); err != nil && !errors.Is(err, ErrDatabaseDamaged) {
			t.Error(err)
		}
	})
}

// Large objects take several pages, of which only the first one has a header.
func TestZeroedPageInsideAValueIsCounted(t *testing.T) {
	value := append(bytes.Repeat([]byte("object"), 2000), "\x1a\x00\x22\x00"...)
	sound := etcdtest.Database(t, 20, value)
	for page := -1; page < len(sound)/etcdtest.PageSize; page++ {
		data := slices.Clone(sound)
		if page >= 0 {
			clear(data[page*etcdtest.PageSize:][:etcdtest.PageSize])
		}
		var d boltChecker
		_, _ = d.Write(data) // never fails
		_, err := d.check()
		lost := bytes.Count(data, value) < bytes.Count(sound, value)
		if err == nil && (d.zeroed > 0) != lost {
			t.Errorf("without page %d a value is lost: %t; %d pages are counted", page, lost, d.zeroed)
		}
	}
}

// Up to Kubernetes 1.33 a healthy cluster has a bitmap of its service subnet, which takes up to 128 KiB for a /12.
func TestBitmapsOfServicesAreNoDamage(t *testing.T) {
	for key, counted := range map[string]bool{
		"/registry/ranges/serviceips":          false,
		"/registry/ranges/secondaryserviceips": false,
		"/other/ranges/servicenodeports":       false,
		"/registry/secrets/ranges/token":       true,
	} {
		value := slices.Concat([]byte{0x0a, byte(len(key))}, []byte(key), make([]byte, 100<<10), []byte("\x01\x1a\x00\x22\x00"))
		var d boltChecker
		_, _ = d.Write(etcdtest.Database(t, 3, value)) // never fails
		_, err := d.check()
		if err != nil || (d.zeroed > 0) != counted {
			t.Errorf("%s: %d pages of zeros are counted: %v", key, d.zeroed, err)
		}
	}
}
