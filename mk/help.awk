# Lists the targets of makefiles in groups. A line "##@ TITLE" names the group of the targets below it, and
# "TARGET: ## TEXT" describes a target. Groups are printed in the order in which their titles first appear.
/^##@ / {
  group = substr($0, 5)
  if (!(group in targets)) {
    order[++groups] = group
    targets[group] = ""
  }
}
/^[a-z][a-z0-9-]*:.*## / {
  name = substr($0, 1, index($0, ":") - 1)
  text = substr($0, index($0, "## ") + 3)
  targets[group] = targets[group] sprintf("  %-19s %s\n", name, text)
}
END {
  for (i = 1; i <= groups; i++) printf "%s%s\n%s", (i > 1 ? "\n" : ""), order[i], targets[order[i]]
}
