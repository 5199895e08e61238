// Prints Mozilla's root certificates as PEM, for the container image.
//
// go.mod pins them. The store of the build machine could contain private CAs, and would make the
// image differ between builds.
package main

import (
	"encoding/pem"
	"log"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	for root := range bundle.Roots() {
		// Mozilla trusts this root only for older certificates, which PEM cannot express.
		if root.Constraint != nil {
			continue
		}
		if err := pem.Encode(os.Stdout, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			log.Fatal(err)
		}
	}
}
