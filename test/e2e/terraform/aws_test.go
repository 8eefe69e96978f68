//go:build e2e

package terraform_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
)

// aws is the part of EC2, Auto Scaling and STS that the example needs.
type aws struct {
	*platform
	t *testing.T
	// items are what each Describe action lists, as XML.
	items map[string][]string
	last  int
	vpc   string
}

func startAWS(c *checkout, p *platform) {
	api := httptest.NewServer(&aws{platform: p, t: c.t, items: map[string][]string{}})
	c.t.Cleanup(api.Close)
	c.env = append(c.env, "AWS_ENDPOINT_URL="+api.URL, "AWS_EC2_METADATA_DISABLED=true", "AWS_MAX_ATTEMPTS=1",
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=only-for-tests",
		"AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
}

// lists has the element around the items of each Describe action.
var lists = map[string]string{
	"Vpcs": "vpcSet", "Subnets": "subnetSet", "RouteTables": "routeTableSet", "InternetGateways": "internetGatewaySet",
	"SecurityGroups": "securityGroupInfo", "SecurityGroupRules": "securityGroupRuleSet", "Instances": "reservationSet",
	"Volumes": "volumeSet", "LaunchTemplates": "launchTemplates", "LaunchTemplateVersions": "launchTemplateVersionSet",
	"NetworkAcls": "networkAclSet", "Tags": "tagSet", "InstanceCreditSpecifications": "instanceCreditSpecificationSet",
}

func (a *aws) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.Lock()
	defer a.Unlock()
	action := r.FormValue("Action")
	body, known := a.answer(action, r.Form)
	if !known {
		a.t.Errorf("the mock has no answer to %s", action)
		w.WriteHeader(http.StatusBadRequest)
	}
	fmt.Fprintf(w, "<%sResponse>%s</%[1]sResponse>", action, body)
}

// xml writes pairs of a name and its contents.
func xml(pairs ...string) (text string) {
	for i := 0; i < len(pairs); i += 2 {
		text += "<" + pairs[i] + ">" + pairs[i+1] + "</" + pairs[i] + ">"
	}
	return text
}

func item(pairs ...string) string { return xml("item", xml(pairs...)) }

func (a *aws) add(list string, pairs ...string) string {
	a.items[list] = append(a.items[list], xml(pairs...))
	return xml(pairs...)
}

// change replaces a text in the item with an id.
func (a *aws) change(list, id, old, next string) string {
	for i, text := range a.items[list] {
		if strings.Contains(text, ">"+id+"<") {
			a.items[list][i] = strings.Replace(text, old, next, 1)
		}
	}
	return xml("return", "true")
}

// describe lists the items that have all ids and filter values of a request.
func (a *aws) describe(list string, form url.Values) (found string) {
	for _, text := range a.items[list] {
		matches := true
		for key := range form {
			if strings.Contains(key, "Id") || strings.Contains(key, ".Value.") {
				matches = matches && strings.Contains(text, ">"+form.Get(key)+"<")
			}
		}
		if matches {
			found += xml("item", text)
		}
	}
	return xml(lists[list], found)
}

func (a *aws) answer(action string, form url.Values) (body string, known bool) {
	if list := strings.TrimPrefix(action, "Describe"); lists[list] != "" {
		return a.describe(list, form), true
	}
	a.last++
	id := fmt.Sprintf("%08d", a.last)
	for _, part := range []func(string, string, url.Values) string{a.network, a.instances, a.pools} {
		if body := part(action, id, form); body != "" {
			return body, true
		}
	}
	return "", false
}

func tags(form url.Values) string {
	return item("key", form.Get("TagSpecification.1.Tag.1.Key"), "value", form.Get("TagSpecification.1.Tag.1.Value"))
}

func (a *aws) network(action, id string, form url.Values) string {
	get := form.Get
	switch action {
	case "GetCallerIdentity":
		return xml("GetCallerIdentityResult", xml("Account", "123456789012", "Arn", "arn:aws:iam::123456789012:user/test"))
	case "CreateVpc":
		a.vpc = "vpc-" + id
		a.add("RouteTables", "routeTableId", "rtb-"+id, "vpcId", a.vpc, "associationSet", item("main", "true"), "routeSet", "")
		return xml("vpc", a.add("Vpcs", "vpcId", a.vpc, "state", "available", "cidrBlock", get("CidrBlock"),
			"instanceTenancy", "default", "tagSet", tags(form)))
	case "DescribeVpcAttribute":
		return xml(get("Attribute"), xml("value", fmt.Sprint(get("Attribute") == "enableDnsSupport")))
	case "CreateSubnet":
		return xml("subnet", a.add("Subnets", "subnetId", "subnet-"+id, "vpcId", get("VpcId"), "state", "available",
			"cidrBlock", get("CidrBlock"), "availabilityZone", get("AvailabilityZone"), "mapPublicIpOnLaunch", "false"))
	case "ModifySubnetAttribute":
		return a.change("Subnets", get("SubnetId"), "false", get("MapPublicIpOnLaunch.Value"))
	case "CreateInternetGateway":
		return xml("internetGateway", a.add("InternetGateways", "internetGatewayId", "igw-"+id, "attachmentSet", ""))
	case "AttachInternetGateway":
		return a.change("InternetGateways", get("InternetGatewayId"), "<attachmentSet>",
			"<attachmentSet>"+item("vpcId", get("VpcId"), "state", "available"))
	case "CreateRoute":
		return a.change("RouteTables", get("RouteTableId"), "<routeSet>",
			"<routeSet>"+item("destinationCidrBlock", get("DestinationCidrBlock"), "gatewayId", get("GatewayId"), "state", "active"))
	case "CreateSecurityGroup":
		return a.add("SecurityGroups", "groupId", "sg-"+id, "groupName", get("GroupName"), "groupDescription", get("GroupDescription"),
			"vpcId", get("VpcId"), "ownerId", "123456789012")
	case "RevokeSecurityGroupEgress":
		return xml("return", "true")
	case "AuthorizeSecurityGroupIngress", "AuthorizeSecurityGroupEgress":
		of := func(key string) string { return get("IpPermissions.1." + key) }
		out := strings.HasSuffix(action, "Egress")
		from := of("IpRanges.1.CidrIp")
		port := of("ToPort")
		rule := []string{"securityGroupRuleId", "sgr-" + id, "groupId", get("GroupId"),
			"isEgress", fmt.Sprint(out), "ipProtocol", of("IpProtocol")}
		if port != "" {
			rule = append(rule, "fromPort", of("FromPort"), "toPort", port)
		}
		if from == "" {
			rule = append(rule, "referencedGroupInfo", xml("groupId", of("Groups.1.GroupId")))
		} else {
			rule = append(rule, "cidrIpv4", from)
		}
		if from != "" && !out {
			a.open = append(a.open, from+" "+port)
		}
		return xml("securityGroupRuleSet", xml("item", a.add("SecurityGroupRules", rule...)))
	}
	return ""
}

// checkMetadata fails unless pods are kept from the metadata service.
func (a *aws) checkMetadata(form url.Values, prefix string) string {
	tokens, hops := form.Get(prefix+"MetadataOptions.HttpTokens"), form.Get(prefix+"MetadataOptions.HttpPutResponseHopLimit")
	if tokens != "required" || hops != "1" {
		a.t.Errorf("pods can read the user-data: tokens are %q, with %q hops", tokens, hops)
	}
	return xml("httpTokens", tokens, "httpPutResponseHopLimit", hops, "state", "applied",
		"httpEndpoint", form.Get(prefix+"MetadataOptions.HttpEndpoint"),
		"httpProtocolIpv6", form.Get(prefix+"MetadataOptions.HttpProtocolIpv6"))
}

func (a *aws) instances(action, id string, form url.Values) string {
	get := form.Get
	switch action {
	case "DescribeImages":
		return xml("imagesSet", item("imageId", "ami-1", "imageState", "available", "rootDeviceType", "ebs", "rootDeviceName", "/dev/sda1",
			"creationDate", "2026-01-01T00:00:00.000Z", "blockDeviceMapping", item("deviceName", "/dev/sda1", "ebs", "")))
	case "GetInstanceUefiData":
		return xml("uefiData", "")
	case "DescribeInstanceTypes":
		return xml("instanceTypeSet", item("instanceType", get("InstanceType.1"), "burstablePerformanceSupported", "true"))
	case "RunInstances":
		nic := func(key string) string { return get("NetworkInterface.1." + key) }
		if nic("AssociatePublicIpAddress") == "false" {
			a.t.Error("a machine has no way to the internet")
		}
		name := get("TagSpecification.1.Tag.1.Value")
		a.machines[name] = machine{BootsFrom: decoded(a.t, get("UserData")), Address: nic("PrivateIpAddress")}
		a.items["i-"+id] = []string{get("UserData")}
		a.add("InstanceCreditSpecifications", "instanceId", "i-"+id, "cpuCredits", "unlimited")
		a.add("Volumes", "volumeId", "vol-"+id, "size", get("BlockDeviceMapping.1.Ebs.VolumeSize"),
			"volumeType", get("BlockDeviceMapping.1.Ebs.VolumeType"), "encrypted", get("BlockDeviceMapping.1.Ebs.Encrypted"))
		return a.add("Instances", "instancesSet", item(
			"instanceId", "i-"+id, "imageId", get("ImageId"), "instanceType", get("InstanceType"), "instanceState", xml("name", "running"),
			"vpcId", a.vpc, "subnetId", nic("SubnetId"), "privateIpAddress", nic("PrivateIpAddress"),
			"ipAddress", fmt.Sprint("198.51.100.", len(a.machines)),
			"groupSet", item("groupId", nic("SecurityGroupId.1")), "sourceDestCheck", "true", "tagSet", tags(form),
			"metadataOptions", a.checkMetadata(form, ""), "rootDeviceName", "/dev/sda1",
			"blockDeviceMapping", item("deviceName", "/dev/sda1", "ebs", xml("volumeId", "vol-"+id, "deleteOnTermination", "true"))))
	case "DescribeInstanceAttribute":
		values := map[string]string{"userData": a.items[get("InstanceId")][0], "instanceInitiatedShutdownBehavior": "stop",
			"disableApiStop": "false", "disableApiTermination": "false"}
		return xml(get("Attribute"), xml("value", values[get("Attribute")]))
	}
	return ""
}

func (a *aws) pools(action, id string, form url.Values) string {
	get := form.Get
	switch action {
	case "CreateLaunchTemplate":
		of := func(key string) string { return get("LaunchTemplateData." + key) }
		a.machines[get("LaunchTemplateName")] = machine{BootsFrom: decoded(a.t, of("UserData"))}
		const disk = "BlockDeviceMapping.1."
		a.add("LaunchTemplateVersions", "launchTemplateId", "lt-"+id, "versionNumber", "1", "launchTemplateData", xml(
			"imageId", of("ImageId"), "instanceType", of("InstanceType"), "userData", of("UserData"),
			"securityGroupIdSet", xml("item", of("SecurityGroupId.1")), "metadataOptions", a.checkMetadata(form, "LaunchTemplateData."),
			"blockDeviceMappingSet", item("deviceName", of(disk+"DeviceName"), "ebs", xml(
				"volumeSize", of(disk+"Ebs.VolumeSize"), "volumeType", of(disk+"Ebs.VolumeType"), "encrypted", of(disk+"Ebs.Encrypted")))))
		return xml("launchTemplate", a.add("LaunchTemplates", "launchTemplateId", "lt-"+id, "launchTemplateName", get("LaunchTemplateName"),
			"latestVersionNumber", "1", "defaultVersionNumber", "1"))
	case "CreateLaunchTemplateVersion": // the mock keeps the first version, so each plan makes another one
		return xml("launchTemplateVersion", xml("launchTemplateId", get("LaunchTemplateId"), "versionNumber", "2"))
	case "CreateAutoScalingGroup":
		return a.add("groups", "member", xml("AutoScalingGroupName", get("AutoScalingGroupName"), "MinSize", get("MinSize"),
			"MaxSize", get("MaxSize"), "DesiredCapacity", cmp.Or(get("DesiredCapacity"), get("MinSize")),
			"VPCZoneIdentifier", get("VPCZoneIdentifier"),
			"HealthCheckGracePeriod", get("HealthCheckGracePeriod"),
			"LaunchTemplate", xml("LaunchTemplateId", get("LaunchTemplate.LaunchTemplateId"), "Version", get("LaunchTemplate.Version")),
			"Instances", xml("member", xml("InstanceId", "i-"+id, "HealthStatus", "Healthy", "LifecycleState", "InService"))))
	case "UpdateAutoScalingGroup": // the earlier example has the least size 0
		a.change("groups", get("AutoScalingGroupName"), xml("MinSize", "0"), xml("MinSize", cmp.Or(get("MinSize"), "0")))
		return xml(action+"Result", "")
	case "DescribeAutoScalingGroups":
		return xml(action+"Result", xml("AutoScalingGroups", strings.Join(a.items["groups"], "")))
	case "DescribeScalingActivities":
		return xml(action+"Result", "")
	}
	return ""
}
