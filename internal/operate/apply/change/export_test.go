package change

var InferFirewallFacts = inferFirewallFacts
