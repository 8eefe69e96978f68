//go:build linux

package main

import "context"

func (anyMembers) CheckQuorum(context.Context, string) error { return nil }
