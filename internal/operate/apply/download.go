package apply

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/plan"
	"muster/templates"
)

func (b *jobBuilder) hasDownloads(m *comparedMachine) bool {
	needs := b.downloadJob(m).Variables
	items := len(needs["packages"]) + len(needs["BINARY_PATHS"]) + len(needs["urls"]) + len(needs["images"]) +
		len(m.AddedItems("IMAGE_SHA256"))
	return items > 0 || m.getsOSUpdates
}

func (c *machineExecutor) runDownloadJob(ctx context.Context, m *comparedMachine) error {
	return c.runJob(ctx, c.jobs.downloadJob(m))
}

// downloadJob returns the job that downloads a machine's packages, files and images in advance. The new package
// sources and mirrors are in place only while the job runs, so a missing download leaves all machines unchanged.
func (b *jobBuilder) downloadJob(m *comparedMachine) *applyJob {
	j := b.newJob(m, templates.StepFiles, templates.StepDownload)
	j.Add("restore_files", "true")
	j.Add("disk_floor", m.minFreeDiskMiB())
	j.addDownloadSources()
	j.Add("packages", slices.Concat(m.addedPackages(), m.crioPackages, m.containerdPackages)...)
	j.addContainerdPackages()
	if m.getsOSUpdates {
		j.Add("patches", "true")
		j.Add("UPDATES_RELEASE", m.Plan.Profile.Packages.UpdatesRelease())
	}
	if m.installsKubeadm || m.installsKubelet {
		j.Add("packages", m.Conf.List("PACKAGES_KUBERNETES")...)
		names := []string{"BINARY_PATHS", "BINARY_EXTRACT", "BINARY_URLS", "BINARY_DIGESTS"}
		for _, row := range pick.Where(m.Conf.Rows(names...), change.IsKubernetesBinary) {
			row[0] = stagingDir + row[0]
			for i, name := range names {
				j.Add(name, row[i])
			}
		}
	}
	for _, row := range m.Conf.Rows("DOWNLOAD_PATHS", "DOWNLOAD_URLS", "DOWNLOAD_SHA256") {
		if m.ChangesKey(row[0]) {
			j.Add("urls", row[1])
			j.Add("url_digests", strings.ToLower(row[2]))
		}
	}
	for i, image := range b.imagesToPull(m) {
		j.Add("images", image)
		for try, request := range m.encodeImagePullRequests(image) {
			j.Contents[fmt.Sprintf("images/%d/%d", i, try)] = request
		}
	}
	return j
}

// addDownloadSources adds to the job the changed files that downloads need, such as package sources and registry
// mirrors.
func (j *applyJob) addDownloadSources() {
	for _, d := range j.Differences {
		if _, carried := j.Files[d.Key]; d.NeededForDownload && (carried || (d.New == "" && j.OnDisk[d.Key] != "")) {
			j.addPlannedFile(d)
			j.record[d.Key] = d.New
		}
	}
	if j.HasEffect(change.EffectMirror) {
		j.Steps = append(j.Steps, templates.StepMirror)
	}
	j.removeStalePackageKeys()
}

// removeStalePackageKeys makes the job delete the package signing keys whose fingerprint has changed in the spec, so
// that the job fetches them again.
func (j *applyJob) removeStalePackageKeys() {
	if !j.ChangesKey("var:KEY_FILES") && !j.ChangesKey("var:KEY_FINGERPRINTS") {
		return
	}
	had := j.LiveConf.Rows("KEY_FILES", "KEY_FINGERPRINTS")
	for _, key := range j.Conf.Rows("KEY_FILES", "KEY_FINGERPRINTS") {
		if !slices.ContainsFunc(had, func(old []string) bool { return slices.Equal(old, key) }) {
			j.Steps = append(j.Steps, templates.StepFiles)
			j.Add("stale_keys", key[0])
		}
	}
}

func (b *jobBuilder) imagesToPull(m *comparedMachine) (images []string) {
	of := b.version.ImagesFor(b.kubeadm.next.Value)
	if m.installsKubelet || m.runsFullUpgrade || len(b.pendingWork[change.WorkImages]) > 0 {
		images = of.Everywhere
	}
	if m.runsFullUpgrade {
		images = append(images, of.ControlPlane...)
	}
	if m.etcdPatchImage != "" {
		images = append(images, m.etcdPatchImage)
	}
	return images
}

// encodeImagePullRequests returns gRPC messages for the CRI method PullImage. The first message has no credentials,
// and is also valid for ImageStatus. One more follows for each registry login in containerd's new configuration.
// containerd sends a login only to the host that the login names. Source: api.proto of k8s.io/cri-api.
func (m *comparedMachine) encodeImagePullRequests(image string) [][]byte {
	field := func(number byte, value string) string {
		return string(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value)))) + value
	}
	frame := func(message string) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	}
	named := field(1, field(1, image))
	requests := [][]byte{frame(named)}
	var config object
	if !m.HasEffect(change.EffectContainerd) || toml.Unmarshal(m.Files[m.Plan.Runtime.Config].Contents, &config) != nil {
		return requests
	}
	for _, plugin := range []string{plan.CRIGRPCPlugin, plan.CRIImagesPlugin} {
		hosts, _ := decode.Inside(config, "plugins", plugin, "registry", "configs").(object)
		for _, host := range slices.Sorted(maps.Keys(hosts)) {
			auth := decode.Free{V: hosts[host]}.Below("auth")
			login := field(1, auth.Text("username")) + field(2, auth.Text("password")) + field(4, "https://"+host)
			requests = append(requests, frame(named+field(2, login)))
		}
	}
	return requests
}
