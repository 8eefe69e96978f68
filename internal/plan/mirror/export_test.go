package mirror

// The tests that render specs are in another package, because package generate imports this one.
var (
	IsServed = generatedFileURLVariables
	Contents = FileContents
)
