package download

// ResolveURL returns the URL that Get would fetch, if the source's list of checksums has this text.
func (s Source) ResolveURL(list []byte) (url string, err error) {
	found, err := s.findChecksumEntry(list)
	return found.url, err
}
