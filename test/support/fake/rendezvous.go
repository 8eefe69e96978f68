package fake

import (
	"context"
	"errors"
	"slices"
)

// Backup plays the download of a backup.
func (c *Cluster) Backup(context.Context) error {
	c.Lock()
	defer c.Unlock()
	c.Note("backup")
	return c.BackupError
}

// CheckStore returns an error if the store cannot do without a machine.
func (c *Cluster) CheckStore(name string) error {
	c.Lock()
	defer c.Unlock()
	if !c.store().survivesLoss(name) {
		return errors.New("the store would lose its quorum")
	}
	return nil
}

// Reopen deletes a Node and its member of etcd, as the rendezvous does.
func (c *Cluster) Reopen(name string) error { return c.drop("reopen", name) }

// Revoke refuses a name. The member of etcd goes only if its Node has gone.
func (c *Cluster) Revoke(name string) error { return c.drop("revoke", name) }

func (c *Cluster) drop(call, name string) error {
	c.Lock()
	defer c.Unlock()
	if c.StoreError != nil {
		return c.StoreError
	}
	if c.killed {
		return errors.New("gen is killed")
	}
	c.checkHolder(name + " is removed")
	c.beforeLoss(name)
	if call == "reopen" {
		delete(c.Machines, name)
	} else if !slices.Contains(c.Revoked, name) {
		c.Revoked = append(c.Revoked, name)
	}
	if c.Machines[name] == nil {
		c.Members = slices.DeleteFunc(c.Members, func(member object) bool { return member["name"] == name })
	}
	c.Note(call, name)
	return nil
}
