package download

// ResolveURL returns the URL that FetchSource would download, given the contents of the source's checksum list.
func (s Source) ResolveURL(list []byte) (url string, err error) {
	found, err := s.findChecksumEntry(list)
	return found.url, err
}
