package spec

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
)

// The rules of this file are about what is in the configuration files of control plane programs.
var configurationClusterRules = []func(*validator){ruleConfigurationContents}

// requiredConfigKeys are the keys without which the program that reads a document does not start, each with an example, by the end of the
// path of the part that has them. Source: the Validate functions of k8s.io/apiserver and Kubernetes, releases 1.17 to 1.37.
var requiredConfigKeys = map[string][]string{
	"Policy": {"rules: [{level: Metadata}]"}, "Policy.rules[]": {"level: Metadata"},
	"EncryptionConfiguration":             {"resources: [{resources: [secrets], providers: [...]}]"},
	"EncryptionConfiguration.resources[]": {"resources: [secrets]", "providers: [{identity: {}}]"},
	".aescbc":                             {encryptionKeysExample}, ".aesgcm": {encryptionKeysExample},
	".secretbox":           {encryptionKeysExample},
	".keys[]":              {"name: key1", "secret: KEY, with " + kube.EncryptionKeyAdvice},
	".jwt[]":               {"issuer: {url: ..., audiences: [...]}", "claimMappings: {username: ...}"},
	".jwt[].issuer":        {"url: https://issuer.example.com", "audiences: [kubernetes]"},
	".jwt[].claimMappings": {`username: {claim: sub, prefix: ""}`},
	".kms":                 {"name: vault", "endpoint: unix:///var/run/kms.sock"},

	"AuthorizationConfiguration":               {"authorizers: [{type: Node, name: node}, {type: RBAC, name: rbac}]"},
	"AuthorizationConfiguration.authorizers[]": {"type: RBAC", "name: rbac"},
	".authorizers[].webhook": {"timeout: 3s", "subjectAccessReviewVersion: v1", "failurePolicy: Deny",
		"connectionInfo: {type: KubeConfigFile, kubeConfigFile: ...}"},
	".authorizers[].webhook.connectionInfo": {"type: KubeConfigFile"},

	"CredentialProviderConfig": {"providers: [{name: ecr-credential-provider, matchImages: [...]}]"},
	"CredentialProviderConfig.providers[]": {"name: ecr-credential-provider", "apiVersion: credentialprovider.kubelet.k8s.io/v1",
		"matchImages: [\"*.dkr.ecr.*.amazonaws.com\"]", "defaultCacheDuration: 12h"},

	"eventratelimit/Configuration":          {"limits: [{type: Server, qps: 50, burst: 100}]"},
	"eventratelimit/Configuration.limits[]": {"type: Server", "qps: 50", "burst: 100"},
}

const encryptionKeysExample = "keys: [{name: key1, secret: ...}]"

// configKindByFlag are the kinds of the documents that flags name.
var configKindByFlag = map[string]string{
	"audit-policy-file": "Policy", "admission-control-config-file": "AdmissionConfiguration",
	"encryption-provider-config": "EncryptionConfiguration", "authentication-config": "AuthenticationConfiguration",
	"authorization-config": "AuthorizationConfiguration", "tracing-config-file": "TracingConfiguration",
	"egress-selector-config-file": "EgressSelectorConfiguration", "config": "KubeSchedulerConfiguration",
	"audit-webhook-config-file": "Config", "authorization-webhook-config-file": "Config",
	"authentication-token-webhook-config-file": "Config",
}

// configKindsByAdmissionPlugin are the kinds of the documents that admission plugins read. The others read none, or
// one without a kind. Source: the folder
// plugin/pkg/admission of Kubernetes, releases 1.17 to 1.35.
var configKindsByAdmissionPlugin = map[string][]string{
	"PodSecurity": {"PodSecurityConfiguration"}, "EventRateLimit": {"eventratelimit/Configuration"},
	"ResourceQuota":              {"ResourceQuotaConfiguration", "resourcequota/Configuration"},
	"PodTolerationRestriction":   {"podtolerationrestriction/Configuration"},
	"MutatingAdmissionWebhook":   {"WebhookAdmissionConfiguration", "WebhookAdmission"},
	"ValidatingAdmissionWebhook": {"WebhookAdmissionConfiguration", "WebhookAdmission"},
}

// Rule: A configuration file that a flag of a control plane program names has the keys and values that the program needs,
// such as encryption keys of the right length. The same holds for the configurations of admission plugins. Otherwise the
// program does not start. Other keys are refused or ignored (a warning).
func ruleConfigurationContents(v *validator) {
	checked := map[At]bool{} // many machines may have the same file
	v.forEachConfigFile(func(c component, flag string, file File, t Target) {
		if checked[file.Path.At] || !v.versionKnown {
			return
		}
		checked[file.Path.At] = true
		var kinds []string
		if kind := configKindByFlag[flag]; kind != "" {
			kinds = []string{kind}
		}
		whole := v.checkConfigFile(c.name, "its flag "+flag, kinds, file, t)
		if configKind(whole) != "AdmissionConfiguration" {
			return
		}
		v.checkPluginsConfigured(whole, file)
		config, _ := c.args.Get(flag)
		for _, plugin := range whole.Below("plugins").Items() {
			name, named := plugin.Text("name"), plugin.Text("path")
			separate := named != ""
			if !path.IsAbs(named) {
				named = path.Join(path.Dir(config.V), named)
			}
			for _, other := range t.AllFiles() {
				if separate && other.Path.V == v.onMachine(c.block, named) && !checked[other.Path.At] {
					checked[other.Path.At] = true
					v.checkConfigFile(c.name, name, configKindsByAdmissionPlugin[name], other, t)
				}
			}
		}
	})
}

// checkPluginsConfigured refuses an enabled admission plugin that needs a configuration, and has none in the file.
func (v *validator) checkPluginsConfigured(whole Free, file File) {
	k := &v.Spec.Kubernetes
	instead := "add it to plugins in that file"
	if file.At == k.PodSecurity.At.Or(k.Hardening.At) {
		instead = "configure it in your own file, and pass that with admission-control-config-file"
	}
	if k.PodSecurity.Known() {
		instead += " in place of podSecurity"
	}
	enabled, _ := k.APIServer.ExtraArgs.Get("enable-admission-plugins")
	for _, name := range []string{"EventRateLimit", "ImagePolicyWebhook"} {
		configured := slices.ContainsFunc(whole.Below("plugins").Items(), func(plugin Free) bool { return plugin.Text("name") == name })
		if slices.Contains(textsOf(enabled.V), name) && !configured {
			v.programErrorf(enabled.At, instead, "kube-apiserver does not start: %s has no configuration in %s", name, file.Path.V)
		}
	}
}

// checkConfigFile checks a file that a program reads as a document of one of the kinds, and returns what is in the file. reader
// is the flag or the admission plugin that reads the file.
func (v *validator) checkConfigFile(program, reader string, kinds []string, file File, t Target) Free {
	var whole Free
	var unread problem.List
	decode.Into(&whole, []byte(v.fileContents(file)), &unread)
	if t.mayWriteFile(file.Path.V) || file.Link.Set || t.FromSnippets.IsAppended(file) {
		return Free{}
	}
	if unread.Failed() {
		if at, what, instead := decode.ManifestMistake([]byte(v.fileContents(file))); what != "" && len(kinds) > 0 &&
			nonCommentLinePattern.MatchString(v.fileContents(file)) { // some programs start with an empty file
			var mistake problem.List
			mistake.Errorf(at, instead, "%s does not start: %s", program, what)
			v.reportFileProblems(file, &mistake, problem.Error)
		}
		return Free{}
	}
	inner := &validator{Cluster: v.Cluster, version: v.version, versionKnown: true, problems: &problem.List{},
		places: whole.Keys, failed: map[string]bool{}, warned: map[string]bool{}}
	inner.checkConfigKind(program, reader, kinds, whole)
	inner.checkConfigValues(program, whole, "")
	v.reportFileProblems(file, inner.problems, v.tableSeverity())
	inner.problems = &problem.List{}
	inner.checkUnknownConfigKeys(whole)
	v.reportFileProblems(file, inner.problems, problem.Warning)
	return whole
}

// inferredConfigKinds are the kinds of documents that may leave out their kind, if they have an apiVersion.
var inferredConfigKinds = []string{"Policy", "TracingConfiguration", "KubeSchedulerConfiguration"}

// checkConfigKind refuses a document of a kind that its reader does not read.
func (v *validator) checkConfigKind(program, reader string, kinds []string, part Free) {
	kind := configKind(part)
	keys, _ := part.V.(map[string]any)
	guessed := kind == "" && slices.ContainsFunc(kinds, func(wanted string) bool { return slices.Contains(inferredConfigKinds, wanted) })
	switch {
	case len(kinds) == 0 || slices.Contains(kinds, kind):
	case guessed && keys["apiVersion"] != nil, kind == "" && kinds[0] == "Config", // as a kubeconfig may
		kinds[0] == "AdmissionConfiguration" && (keys["imagePolicy"] != nil ||
			keys["podNodeSelectorPluginConfig"] != nil): // the old configuration of a plugin
	case kind == "":
		v.errorf(part.Place("kind"), "set apiVersion and kind: "+documentName(kinds[0]),
			"is missing, and %s does not start without it", program)
	default:
		v.errorf(part.Place("kind"), "use the kind "+documentName(kinds[0]), "%s does not start: %s reads no %.40s",
			program, reader, documentName(kind))
	}
}

// checkUnknownConfigKeys reports keys that a document does not have, also in the documents inside it.
func (v *validator) checkUnknownConfigKeys(whole Free) {
	kind, api := configKind(whole), whole.Text("apiVersion")
	if versioned := path.Base(api) + "/" + kind; kube.FieldKind(versioned) != "" { // some documents differ between versions of their API
		kind = versioned
	} else if kind == "KubeSchedulerConfiguration" && strings.Contains(api, "alpha") {
		return // it had other keys up to 1.18
	}
	if kube.FieldKind(kind) != "" {
		v.checkFields(whole, kind)
	}
	switch kind {
	case "AdmissionConfiguration":
		for _, plugin := range whole.Below("plugins").Items() {
			v.checkUnknownConfigKeys(plugin.Below("configuration"))
		}
	case "KubeSchedulerConfiguration":
		for _, profile := range whole.Below("profiles").Items() {
			for _, plugin := range profile.Below("pluginConfig").Items() {
				if document := plugin.Text("name") + "Args"; kube.FieldKind(document) != "" {
					v.checkFields(plugin.Below("args"), document)
				}
			}
		}
	}
}

// reportFileProblems reports problems of a file's contents: at their lines of a file next to the spec, or at contents.
// Another program reads the file,
// so people may know better.
func (v *validator) reportFileProblems(file File, found *problem.List, severity problem.Severity) {
	if severity == problem.Warning && IsInSnippet(file.At) { // see lenient
		severity = problem.Notice
	}
	for _, p := range found.Sorted() {
		p.Severity, p.Accept = severity, file.Contents.Path
		if file.Source.Set {
			p.File, p.Accept = Beside(v.problems.File, file.Source.V), file.Source.Path
		} else {
			p.Message, p.At = cmp.Or(p.Path, fmt.Sprintf("line %d", p.Line))+": "+p.Message, file.Contents.At
		}
		v.problems.Add(p)
	}
}

// configKind returns the kind of a document, as kube.FieldKind has it. EncryptionConfig is an old name that kube-apiserver still reads.
func configKind(document Free) string {
	switch kind := document.Text("kind"); kind {
	case "EncryptionConfig":
		return "EncryptionConfiguration"
	case "Configuration": // several admission plugins call theirs so
		plugin, _, _ := strings.Cut(document.Text("apiVersion"), ".")
		return plugin + "/" + kind
	default:
		return kind
	}
}

// checkConfigValues refuses missing keys and wrong values in a part of a document. A part may be a document itself, as
// the configuration of an admission plugin is.
func (v *validator) checkConfigValues(program string, part Free, document string) {
	switch value := part.V.(type) {
	case map[string]any:
		if kind := configKind(part); kind != "" {
			document = kind
		}
		v.checkConfigMapping(program, part, value, document)
		for key := range InOrder(value) {
			if key == "apiVersion" && value["kind"] == "EncryptionConfig" {
				continue // the old name has the version v1
			}
			inner := document + "." + key
			if key == "args" && strings.HasSuffix(document, ".pluginConfig[]") { // each plugin of the scheduler has its own
				inner = fmt.Sprint(value["name"]) + "Args"
			}
			v.checkConfigValues(program, part.Below(key), inner)
		}
	case []any:
		for _, item := range part.Items() {
			v.checkConfigValues(program, item, document+"[]")
		}
	case string, int64, float64:
		text, quoted := value.(string)
		if !quoted {
			text = fmt.Sprint(value)
		}
		for _, limit := range v.version.Limits(strings.Split(document, ".")[0]) {
			if limit.Key != document || limit.Accepts(text, quoted) {
				continue
			}
			what := fmt.Sprintf("%.40q", text)
			if strings.HasSuffix(document, ".secret") {
				what = "this key" // no message may show it
			}
			v.errorf(part.At, limit.Advice(), "%s does not start with %s", program, what)
		}
	}
}

func (v *validator) checkConfigMapping(program string, part Free, value map[string]any, document string) {
	missing := func(key string) bool {
		list, is := value[key].([]any)
		return value[key] == nil || value[key] == "" || (is && len(list) == 0)
	}
	for _, end := range slices.Sorted(maps.Keys(requiredConfigKeys)) {
		for _, example := range requiredConfigKeys[end] {
			key, _, _ := strings.Cut(example, ":")
			if (document == end || (end[0] == '.' && strings.HasSuffix(document, end))) && missing(key) {
				v.errorf(part.Place(key), "use, for example, "+example, "is missing or empty, and %s does not start without it", program)
			}
		}
	}
	named := strings.HasSuffix(document, ".claimMappings.username") || strings.HasSuffix(document, ".claimMappings.groups")
	if named && !missing("claim") && value["prefix"] == nil {
		v.errorf(part.Place("prefix"), `set prefix: "" to keep the names unchanged, or for example prefix: "oidc:"`,
			"is missing, and %s does not start with a claim alone", program)
	}
	if document == "AdmissionConfiguration.plugins[]" && value["name"] == "ImagePolicyWebhook" {
		file := decode.Inside(value["configuration"], "imagePolicy", "kubeConfigFile")
		if value["configuration"] != nil && file == nil {
			v.errorf(part.Place("configuration"),
				"add imagePolicy: {kubeConfigFile: /etc/kubernetes/pki/policy.conf}, with its other keys",
				"%s does not start: ImagePolicyWebhook has no imagePolicy with a kubeConfigFile", program)
		}
	}
	plugin, _ := value["name"].(string)
	if document == "AdmissionConfiguration.plugins[]" && value["configuration"] != nil {
		v.checkConfigKind(program, plugin, configKindsByAdmissionPlugin[plugin], part.Below("configuration"))
	}
	switch document {
	case "AuthorizationConfiguration":
		v.checkAuthorizers(program, part)
	case "AuthenticationConfiguration.anonymous":
		v.checkAnonymousAuthConfig(part)
	case "Config":
		v.checkKubeconfig(program, part)
	}
	if strings.HasSuffix(document, ".kms") && value["apiVersion"] != "v2" &&
		v.isGateDisabled(parseFeatureGatesFlag(v.Spec.Kubernetes.APIServer.ExtraArgs), "KMSv1") {
		v.errorf(part.Place("apiVersion"), "use apiVersion: v2, or the flag feature-gates: KMSv1=true",
			"%s of %s does not start with the version v1 of KMS, which is the default", program, v.version)
	}
	if strings.HasSuffix(document, ".kms") && value["apiVersion"] == "v2" && value["cachesize"] != nil {
		v.errorf(part.Place("cachesize"), "remove it", "%s does not start with a cachesize for the version v2 of KMS", program)
	}
	if strings.HasSuffix(document, ".resources[].providers[]") {
		named := slices.DeleteFunc(slices.Sorted(maps.Keys(value)), missing)
		if len(named) != 1 {
			v.errorf(part.At, "begin each one with a dash, such as - identity: {}",
				"%s does not start: an entry of providers has one provider, and this one has %d", program, len(named))
		}
	}
}

// checkAnonymousAuthConfig refuses settings with which the kubelet cannot ask for kube-apiserver's health, because it
// asks without credentials.
func (v *validator) checkAnonymousAuthConfig(part Free) {
	flag, _ := v.Spec.Kubernetes.APIServer.ExtraArgs.Get("anonymous-auth")
	var paths []string
	for _, condition := range part.Below("conditions").Items() {
		paths = append(paths, condition.Text("path"))
	}
	whole := len(paths) == 0 || (slices.Contains(paths, "/livez") && slices.Contains(paths, "/readyz"))
	switch {
	case flag.Set:
		v.errorf(part.At, "remove the flag anonymous-auth", "kube-apiserver does not start with both this and the flag anonymous-auth")
	case part.Below("enabled").V != true || !whole:
		v.errorf(part.At, "set anonymous: {enabled: true, conditions: [{path: /livez}, {path: /readyz}, {path: /healthz}]}",
			"the kubelet asks for kube-apiserver's health without credentials, and would restart it again and again")
	}
}

// checkKubeconfig refuses a kubeconfig whose current context, or the cluster of that context, is not in it.
func (v *validator) checkKubeconfig(program string, part Free) {
	named := func(list, key string, name Free) Free {
		for _, entry := range part.Below(list).Items() {
			if own := entry.Below("name").V; own != nil && fmt.Sprint(own) == fmt.Sprint(name.V) {
				return entry
			}
		}
		v.errorf(part.Place(key), "use names that are in the file",
			"%s does not start: %s names something that is not in this kubeconfig", program, key)
		return Free{}
	}
	if current := named("contexts", "current-context", part.Below("current-context")); current.V != nil {
		named("clusters", "contexts", current.Below("context", "cluster"))
	}
}

// checkAuthorizers refuses authorizers that let no node join, and those whose name is not their type's.
func (v *validator) checkAuthorizers(program string, part Free) {
	var types []string
	for _, authorizer := range part.Below("authorizers").Items() {
		kind, name := authorizer.Text("type"), authorizer.Text("name")
		types = append(types, kind)
		if own := strings.ToLower(kind); kind != "" && kind != "Webhook" && name != "" && name != own {
			v.errorf(authorizer.Place("name"), "use "+own, "%s does not start: the name of %s is not %.40q", program, kind, name)
		}
	}
	if len(types) > 0 && !letsNodesJoin(types) {
		v.errorf(part.Place("authorizers"), "add {type: Node, name: node} and {type: RBAC, name: rbac}",
			"no node can join: %s needs both Node and RBAC for that", program)
	}
}
