package decode

import (
	"muster/internal/base/encryption"
	"muster/internal/base/problem"
)

// encryptedFileProblem is the problem of a file that is still encrypted. pipeFlag is as in Advice.
func encryptedFileProblem(format encryption.Format, pipeFlag string) problem.Problem {
	instead := format.DecryptAdvice()
	if pipeFlag != "" && format != encryption.GitCrypt {
		instead = "decrypt it into a pipe: " + pipeFlag + " <(" + format.DecryptCommand + ")"
	}
	return problem.Problem{At: At{Line: 1, Column: 1}, Message: "the file is encrypted with " + format.Tool, Instead: instead}
}
