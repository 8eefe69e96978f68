package download

import (
	"strings"
	"testing"
)

const (
	folder = "https://images.example.com/9/"
	// In these lists RIGHT and WRONG stand for SHA-256 digests.
	stream = `{"architectures": {"x86_64": {"artifacts": {"qemu": {"formats": {"qcow2.xz": {"disk": {
		"location": "https://b.example.com/44.1/os-44.1-qemu.x86_64.qcow2.xz", "sha256": "RIGHT", "uncompressed-sha256": "WRONG"}}}}}},
		"aarch64": {"artifacts": {"qemu": {"disk": {
		"location": "https://b.example.com/os-44.1-qemu.aarch64.qcow2.xz", "sha256": "WRONG"}}}}}}`
)

var lists = []struct{ what, file, checksums, list, want string }{
	{"sha256sum", "os.img", "SUMS", "WRONG  os.img.xz\nRIGHT  os.img\nWRONG  my-os.img\n", folder + "os.img"},
	{"binary mode, folders", "os.img", "SUMS", "RIGHT *./9/os.img", folder + "os.img"},
	{"saved on Windows", "os.img", "SUMS", "\ufeffRIGHT *os.img \r\n", folder + "os.img"},
	{"signed, with tags", "os.img", "SUMS", "-----BEGIN PGP SIGNED MESSAGE-----\n# os.img: 5 bytes\nSHA256 (os.img) = RIGHT\n",
		folder + "os.img"},
	{"openssl", "os.img", "SUMS", "SHA2-256(os.img)= RIGHT\n", folder + "os.img"},
	{"MD5 too", "os.img", "SUMS", "RIGHT  os.img\n# MD5 HASH\n0123456789abcdef0123456789abcdef  os.img\n", folder + "os.img"},
	{"latest by its version", "os.img", "os.img.CHECKSUM", "SHA256 (os-9.6.img) = RIGHT\n", folder + "os.img"},
	{"a version to fill in", "os-*.img", "SUMS", "RIGHT  os-2026.1.img\nWRONG  os-2026.1.vmdk\n", folder + "os-2026.1.img"},
	{"brackets", "os[1].img", "SUMS", "WRONG  os1.img\nRIGHT  os[1].img\n", folder + "os[1].img"},
	{"stream metadata", "os-*-qemu.x86_64.qcow2.xz", "stable.json", stream, "https://b.example.com/44.1/os-44.1-qemu.x86_64.qcow2.xz"},
	{"another file", "os.img", "SUMS", "WRONG  other.img\n", "has no SHA-256 or SHA-512 digest of os.img"},
	{"MD5 only", "os.img", "SUMS", "0123456789abcdef0123456789abcdef  os.img\n", "has no SHA-256 or SHA-512 digest"},
	{"two versions", "os-*.img", "SUMS", "WRONG  os-1.img\nWRONG  os-2.img\n", `several files like os-*.img: "os-1.img" and "os-2.img"`},
}

var digests = strings.NewReplacer("RIGHT", sum256(content), "WRONG", sum256(nil))

func TestListsOfChecksums(t *testing.T) {
	for _, c := range lists {
		t.Run(c.what, func(t *testing.T) {
			got, err := Source{URL: folder + c.file, Checksums: folder + c.checksums}.findChecksumEntry([]byte(digests.Replace(c.list)))
			if !strings.HasPrefix(c.want, "https:") {
				fails(t, err, c.want)
			} else if err != nil || got.url != c.want || got.digest != sum256(content) {
				t.Errorf("found %+v, %v; want %s", got, err, c.want)
			}
		})
	}
}

func FuzzListOfChecksums(f *testing.F) {
	for _, c := range lists {
		f.Add(c.file, []byte(digests.Replace(c.list)))
	}
	f.Fuzz(func(t *testing.T, file string, list []byte) {
		if got, err := (Source{URL: folder + file, Checksums: folder + "SUMS"}).findChecksumEntry(list); err == nil &&
			newHashForDigest(got.digest) == nil {
			t.Errorf("found %+v, which has no digest", got)
		}
	})
}
