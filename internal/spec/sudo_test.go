package spec

import (
	"strconv"
	"strings"
	"testing"
)

// TestSudoRules: rules that visudo -c accepts are accepted.
func TestSudoRules(t *testing.T) {
	base := readBase(t)
	for _, rule := range []string{
		"ALL=(ALL) NOPASSWD:ALL", "ALL = (ALL) NOPASSWD: ALL", "ALL=NOPASSWD:ALL", "ALL=(ALL:ALL) NOPASSWD : ALL",
		"ALL=(root, admin) NOPASSWD:SETENV: /usr/bin/rsync --server *",
		"ALL=(ALL) NOPASSWD:/usr/bin/systemctl restart nginx, !/usr/bin/su, ! /bin/sh",
		"ALL=(root) NOPASSWD:/bin/a, (www-data) /bin/b", "ALL=(ALL) CWD=/tmp NOPASSWD: /bin/ls",
		"ALL=(ALL) NOPASSWD: sudoedit /etc/hosts, sudoedit, list",
		"k8s-node1=(ALL) NOPASSWD: SERVICES, /usr/bin/systemctl set-property a.service CPUQuota=10",
		"ALL=(ALL) NOPASSWD: ^/usr/bin/systemctl (start|stop) [a-z]+$", "ALL=(ALL) NOPASSWD: !!/bin/ls",
		"ALL=(ALL) NOPASSWD:ALL : web=(ALL) NOPASSWD:ALL",
		"ALL=(ALL) NOPASSWD: sha224:d14a028c2a3a2bc9476102bb288234c415a2b01f828ea62ac5b3e42f, " +
			"sha256:8f434346648f6b96df89dda901c5176b10a6d83961dd3c1ac88b59b2dc327aa4 /bin/ls",
		"ALL=(ALL) NOPASSWD: sha256:8f434346648f6b96df89dda901c5176b10a6d83961dd3c1ac88b59b2dc327aa4 /bin/ls",
		`ALL=(root) NOPASSWD: /usr/bin/chown -R www-data\:www-data /srv/www`, `ALL=(root) NOPASSWD: /usr/bin/docker run busybox\:1.36`,
		`ALL=(ALL) NOPASSWD: /usr/bin/mount -o rw\,noexec /dev/sdb /mnt, /opt/my\ app/run`, "ALL=(#1000) NOPASSWD:ALL",
		"10.0.0.0/8=(ALL) NOPASSWD:ALL", "10.0.0.0/255.0.0.0=(ALL) NOPASSWD:ALL", "+hosts,!web1=(ALL) NOPASSWD:ALL",
		`fe80\:\:1=(ALL) NOPASSWD:ALL`, "ALL=(root) NOPASSWD: /bin/cmd a=b, /bin/b [a-z]*, /opt/x/", "ALL=(ALL) NOPASSWD: /bin/ls # c",
		"ALL=(ALL)NOPASSWD:ALL", "ALL=(ALL) NOTBEFORE=20260101000000Z NOPASSWD: ALL",
	} {
		users := `users: [{name: admin, sshAuthorizedKeys: ["ssh-ed25519 ` +
			`AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+ you@example.com"], sudo: '` + rule + `'}]`
		for _, p := range check(strings.Replace(base, "# more", users, 1)) {
			t.Errorf("%s: %s", rule, p)
		}
	}
}

// TestSudoersFile: a line is reported if visudo -c of sudo 1.9.13 refuses it.
func TestSudoersFile(t *testing.T) {
	base := readBase(t)
	for line, refused := range map[string]bool{
		"admin ALL=(ALL) NOPASSWD:ALL": false, "admin ALL=(ALL) NOPASSWD: ALL # c": false, "%wheel\tALL=(ALL)\tNOPASSWD: ALL": false,
		"admin,dev ALL=(ALL:ALL) ALL": false, "admin, dev ALL = (ALL) ALL": false, "#1000 ALL=(ALL) ALL": false,
		"%ops ALL=(ALL) NOPASSWD: /bin/a, \\\n  /bin/b": false,
		"Defaults:admin !requiretty":                    false, "User_Alias OPS = a, b": false, "Cmnd_Alias A = /bin/ls, /bin/cat": false,
		"OPS ALL=(ALL) NOPASSWD: /usr/bin/systemctl restart nginx": false, "admin ALL=(ALL) NOPASSWD:/bin/a, /bin/b": false,
		"admin ALL=ALL": false, "+net ALL=(ALL) ALL": false, "admin host1, host2 = (ALL) ALL": false, "@includedir /etc/x": false,
		"admin ALL NOPASSWD:ALL": true, "admin ALL=(ALL) NOPASSWD ALL": true, "admin ALL=(ALL) NOPASSWD: systemctl": true,
		"ALL=(ALL) NOPASSWD:ALL": true, "admin=ALL": true, "admin ALL: ALL": true, "admin ALL=(ALL) nopasswd:ALL": true,
		`admin ALL=(root) /bin/a b\:c`: false, "admin ALL=(root) /bin/a b:c": true, "admin ALL=(#1000) /bin/a": false,
		"admin ALL=(root) NOPASSWD: /bin/a,": true, "admin ALL=(root)": true,
	} {
		file := "files: [{path: /etc/sudoers.d/mine, mode: \"0440\", contents: " + strconv.Quote(line+"\n") + "}]"
		found := check(strings.Replace(base, "# more", file, 1))
		if refused != (len(found) == 1 && strings.Contains(found[0].Message, "sudo skips the line")) || (!refused && len(found) > 0) {
			t.Errorf("%s: %v", line, found)
		}
	}
}

// TestSudoRS: a rule is reported if visudo -c of sudo-rs 0.2.15 refuses it.
func TestSudoRS(t *testing.T) {
	for rule, want := range map[string]string{
		"ALL=(ALL) NOPASSWD:ALL": "", "ALL=(ALL) NOPASSWD: /bin/j -u *": "", "ALL=(ALL) NOPASSWD: /bin/j*, /bin/k [a-z] a=b": "",
		"ALL=(ALL) CWD=* NOPASSWD:SETENV:NOEXEC: ALL": "", "web1=(root, a) NOPASSWD:/bin/j MAIL": "",
		"ALL=(ALL) NOPASSWD: /bin/j -u kube*": "kube*", "ALL=(ALL) NOPASSWD:/bin/j * x": "*", "ALL=(ALL) /bin/a, /bin/j a?": "a?",
		"ALL=(ALL) NOPASSWD: sudoedit /etc/*": "/etc/*", "ALL=(ALL) /bin/j ^a$": "^a$", "ALL=(ALL) ^/bin/j$": "^/bin/j$",
		"ALL=(ALL) sha224:d14a /bin/j": "sha224:d14a", "ALL=(ALL) NOPASSWD:LOG_INPUT: ALL": "NOPASSWD:LOG_INPUT:",
		"ALL=(ALL) TIMEOUT=10 ALL": "TIMEOUT=10", "10.0.0.0/8=(ALL) ALL": "10.0.0.0/8", "a web*=(ALL) ALL": "web*",
	} {
		if got := unreadBySudoRS(rule); got != want {
			t.Errorf("%s: sudo-rs cannot read %q, want %q", rule, got, want)
		}
	}
}
