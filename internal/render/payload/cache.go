package payload

import (
	"maps"
	"slices"
	"sync"
)

// Cache keeps results by the bytes that they were made from, because machines share most of their bytes. It forgets
// everything when it has cacheSize results, so that a program that renders cluster after cluster does not grow. The
// zero value is ready to use, from several goroutines at once.
type Cache[V any] struct {
	mu   sync.Mutex
	made map[string]func() (V, error)
}

const cacheSize = 256

// Get returns the result for key. If there is none, it calls build and keeps what that returns, unless it is an
// error. Others who ask for the same key meanwhile wait. The key is copied.
func (c *Cache[V]) Get(key []byte, build func() (V, error)) (V, error) { return get(c, key, build) }

func get[T ~string | ~[]byte, V any](c *Cache[V], key T, build func() (V, error)) (V, error) {
	c.mu.Lock()
	made, known := c.made[string(key)]
	if !known {
		if c.made == nil || len(c.made) == cacheSize {
			c.made = map[string]func() (V, error){}
		}
		made = sync.OnceValues(build)
		c.made[string(key)] = made
	}
	c.mu.Unlock()
	v, err := made()
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.made, string(key))
	}
	return v, err
}

// Find returns a result for which matches is true.
func (c *Cache[V]) Find(matches func(V) bool) (found V, ok bool) {
	c.mu.Lock()
	all := slices.Collect(maps.Values(c.made))
	c.mu.Unlock()
	for _, made := range all {
		if v, err := made(); err == nil && matches(v) {
			return v, true
		}
	}
	return found, false
}
