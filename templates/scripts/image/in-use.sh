# shellcheck shell=bash
# Tells a machine that is in use from one that was made to become an image.
#
# A build machine has users, authorized keys, logs, services and the logins of its pipeline too, and it may have been
# restarted. So none of these is a sign. A chroot may see the processes and the uptime of its host, so these count
# only on a system that has booted.

DAY=86400
# BEGUN is written when a run has found no sign of use. The step clean removes it.
BEGUN=$STATE/image-begun

# signs_of_use: prints one line for each sign.
signs_of_use() {
  # Between a run that has failed and the next one, time passes and people log in to find the cause.
  if [[ ! $(find "$BEGUN" -mtime -7 2>/dev/null) ]]; then
    signs_of_age
    if booted; then signs_of_people; fi
  fi
  signs_in_homes
  signs_of_containers
  if booted; then
    signs_of_specs
    signs_in_processes
  fi
}

# newest FILE...: prints the time of the last change to the files that are not empty, in seconds since 1970.
newest() { find "$@" -type f -size +0 -printf '%T@\n' 2>/dev/null | cut -d. -f1 | sort -n | tail -n 1; }

# birth: a clone of an old template is young, because it has made a new machine-id or new host keys.
birth() { newest /etc/machine-id /etc/ssh/ssh_host_*key; }

# signs_of_age: a system that is switched off does not age, so an old image or chroot is no sign.
signs_of_age() {
  local born last up=0 started
  born=$(birth)
  last=$(newest /var/log/{journal,wtmp,auth.log,secure,syslog,messages})
  if booted; then
    last=$(date +%s)
    # A container has the uptime of its host, so the start of its first process is taken off. That is in 1/100 s.
    started=$(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20)
    up=$(($(cut -d. -f1 /proc/uptime) - started / 100))
  fi
  if ((up > DAY)); then
    echo "it has been running for $((up / 3600)) hours"
  elif [[ $born && $last ]] && ((last - born > DAY)); then
    echo "it has had its machine-id and SSH host keys since $(date -d "@$born" +%F), and has run until $(date -d "@$last" +%F)"
  fi
}

# signs_of_people: tells a server that was set up today from a machine that a pipeline drives. A pipeline types at no
# prompt, and all its logins come from the address from which it runs the script.
signs_of_people() {
  local connection born home typed
  if at_a_prompt; then echo "you are working on it at a terminal"; fi
  connection=$(inherited SSH_CONNECTION)
  logins | grep -avF " from ${connection%% *} " | tail -n 3 | sed 's/^/somebody has logged in: /'
  born=$(birth)
  while IFS= read -r home; do
    typed=$(newest "$home"/.{bash,zsh}_history)
    if [[ $typed ]] && ((typed >= ${born:-0})); then echo "somebody has worked on it: there is a shell history in $home"; fi
  done < <(homes)
}

# logins: prints the logins that sshd has logged, each once.
logins() {
  {
    cat /var/log/{auth.log,secure}
    journalctl --quiet --output cat --lines 10000 --identifier sshd --identifier sshd-session
  } 2>/dev/null | grep -aoE 'Accepted [^ ]+ for [^ ]+( from [^ ]+ )?' | sort -u
}

# homes: prints the home folders, also those of users from a directory service.
homes() {
  { awk -F: '$3 == 0 || ($3 >= 1000 && $3 < 60000) { print $6 }' /etc/passwd && printf '%s\n' /home/*; } | grep '^/.' | sort -u
}

# signs_in_homes: people work from a machine that has their credentials. One person may make a template, as a user and as root.
signs_in_homes() {
  local home file people=()
  while IFS= read -r home; do
    grep -ls -D skip -- '-----BEGIN .*PRIVATE KEY-----' "$home"/.ssh/* | sed 's/^/it has a private SSH key: /'
    for file in "$home"/{.kube/config,.aws/credentials}; do
      if [[ -s $file ]]; then echo "it has credentials: $file"; fi
    done
    if [[ $home != /root && (-s $home/.bash_history || -s $home/.zsh_history) ]]; then people+=("$home"); fi
  done < <(homes)
  if ((${#people[@]} > 1)); then echo "several people have worked on it: there is a shell history in each of ${people[*]}"; fi
}

# signs_of_containers: the script itself pulls images, and never makes a container.
signs_of_containers() {
  local folder
  for folder in /var/lib/docker/containers /var/lib/containers/storage/overlay-containers; do
    if [[ $(find "$folder" -mindepth 1 -maxdepth 1 -type d 2>/dev/null) ]]; then echo "it has containers: $folder"; fi
  done
}

# signs_of_specs: finds the machine on which gen is run, by a spec or a secrets file in a home or next to the script's
# folder. A folder that the host shares with a build machine is on another file system.
signs_of_specs() {
  local folder project
  project=$(realpath -m "$(dirname "$0")/..")
  {
    while IFS= read -r folder; do specs_in "$folder" 4; done < <(homes)
    if [[ $(stat -c %d "$project") == "$(stat -c %d /)" ]]; then specs_in "$project" 1; fi
  } | sort -u | head -n 3 | sed 's/^/gen is used on it: it has /'
}

# specs_in FOLDER DEPTH: prints the specs and secrets files in a folder.
specs_in() {
  find -H "$1" -xdev -maxdepth "$2" -type f \( -name '*.yaml' -o -name '*.yml' -o -name '*.secrets' \) \
    -exec grep -lE 'apiVersion"?: *.?muster/' {} + 2>/dev/null
}

# signs_in_processes: finds workloads, and people other than the one who runs the script. Web servers and agents are no
# sign, because their packages start them in a build machine too.
signs_in_processes() {
  local process name uid own
  own=$(cat /proc/self/loginuid 2>/dev/null)
  for process in /proc/[0-9]*; do
    { read -r name <"$process/comm" && uid=$(awk '$1 == "Uid:" { print $2 }' "$process/status"); } 2>/dev/null || continue
    case $name in
    containerd-shim* | docker-containe* | conmon) echo "containers run on it" ;;
    qemu-system* | qemu-kvm | kvm-pit/*) echo "virtual machines run on it" ;;
    postgres | postmaster | mysqld | mariadbd | mongod | redis-server | etcd) echo "a database runs on it: $name" ;;
    sh | bash | dash | zsh | fish | tmux* | screen)
      if ((uid >= 1000 && uid < 60000)) && [[ $uid != "$SUDO_UID" && $uid != "$own" ]]; then
        echo "another user is working on it: $(id -nu "$uid" 2>/dev/null || :) (uid $uid)"
      fi
      ;;
    esac
  done | sort -u
}

# callers: prints the ids of the script's process and of those that have started it, except those outside of a chroot.
callers() {
  local pid=$$
  while ((pid > 0)) && [[ /proc/$pid/root -ef / ]]; do
    echo "$pid"
    pid=$(awk '$1 == "PPid:" { print $2 }' "/proc/$pid/status")
  done 2>/dev/null
}

# inherited NAME: prints a variable of the environment. sudo drops most of them, so the callers' environments count too.
inherited() {
  local pid
  for pid in $(callers); do
    tr '\0' '\n' <"/proc/$pid/environ" | sed -n "s/^$1=//p"
  done 2>/dev/null | head -n 1
}

# at_a_prompt: checks that one of the callers is a shell that reads its commands from a terminal. A terminal alone says
# nothing, because Ansible, Terraform and ssh -t give one to their commands.
at_a_prompt() {
  local pid shell='^-?([^ ]*/)?[a-z]*sh( -[-a-z]+| --(init-file|rcfile) [^ ]+)* +$'
  for pid in $(callers); do
    [[ $(tr '\0' ' ' <"/proc/$pid/cmdline") =~ $shell ]] || continue
    if [[ $(readlink "/proc/$pid/fd/0") =~ ^/dev/(pts/|tty|hvc|console) ]]; then return 0; fi
  done 2>/dev/null
  return 1
}

# built_by_packer: checks that Packer has made this machine for a build, whatever its template has put there. Packer
# names its builder in the environment of each provisioner.
# The builders null and file make no machine, and the provisioner shell-local runs on the computer that runs Packer.
built_by_packer() {
  local pid builder
  for pid in $(callers); do
    if grep -qs '^packer' "/proc/$pid/comm"; then return 1; fi
  done
  builder=$(inherited PACKER_BUILDER_TYPE)
  [[ $builder && $builder != null && $builder != file ]]
}

# stop_at_signs SIGNS: prints the signs and what the script would erase. Then it ends the script, unless a person at a
# terminal types the machine's name. Unlike "yes", that makes people see on which machine they are.
stop_at_signs() {
  local name answer
  echo "muster: nothing was changed: this machine seems to be in use:"
  indent <<<"$1"
  echo "The script would install packages, stop the container runtime, and erase:"
  list_erased | indent
  echo "Nobody might be able to log in afterwards. Copy the script to a new virtual machine or a chroot, and run it there."
  if [[ -t 0 && -t 2 ]] && at_a_prompt; then
    name=$(command uname -n)
    read -r -t 300 -p "If this very machine is to become an image, type its name, $name. Anything else stops: " answer
    if [[ $answer && $answer == "$name" ]]; then return; fi
  fi
  echo "Only if this very machine is to become an image, run the script again with --erase-this-machine."
  exit 1
} >&2
indent() { sed 's/^/  /'; }
