package decode

import (
	"muster/internal/base/encryption"
	"muster/internal/base/problem"
)

// encryptedFileProblem returns the error for an input file that is still encrypted. pipeFlag is Advice.PipeFlag.
func encryptedFileProblem(format encryption.Format, pipeFlag string) problem.Problem {
	instead := format.DecryptAdvice()
	if pipeFlag != "" && format != encryption.GitCrypt {
		instead = "decrypt it into a pipe: " + pipeFlag + " <(" + format.DecryptCommand + ")"
	}
	return problem.Problem{At: At{Line: 1, Column: 1}, Message: "the file is encrypted with " + format.Tool, Instead: instead}
}
