// Verifies what a node serves with sumdb/note and sumdb/tlog of golang.org/x/mod 0.7.0.
// It reads a JSON list of cases and prints one line for each: "ok", or the reason for the rejection.
package main

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

type Case struct {
	Kind, Key, Checkpoint, Older, Proof, Prefix string
	Hashes                                      []tlog.Hash
	// The tile to alter after it is fetched.
	Altered string
}

func open(text, key string) (tlog.Tree, error) {
	verifier, err := note.NewVerifier(key)
	if err != nil {
		return tlog.Tree{}, err
	}
	opened, err := note.Open([]byte(text), note.VerifierList(verifier))
	if err != nil {
		return tlog.Tree{}, err
	}
	// tlog.ParseTree accepts only the origin of Go's own database.
	lines := strings.Split(opened.Text, "\n")
	size, _ := strconv.ParseInt(lines[1], 10, 64)
	root, err := tlog.ParseHash(lines[2])
	return tlog.Tree{N: size, Hash: root}, err
}

func checkInclusion(c Case) error {
	head, checkpoint, _ := strings.Cut(c.Proof, "\n\n")
	tree, err := open(checkpoint, c.Key)
	if err != nil {
		return err
	}
	lines := strings.Split(head, "\n")
	extra, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(lines[1], "extra "))
	index, _ := strconv.ParseInt(strings.TrimPrefix(lines[2], "index "), 10, 64)
	var proof tlog.RecordProof
	for _, line := range lines[3:] {
		hash, _ := tlog.ParseHash(line)
		proof = append(proof, hash)
	}
	end := 4 + binary.BigEndian.Uint32(extra)
	frame, outcome := sha256.Sum256(extra[4:end]), sha256.Sum256(extra[end:])
	return tlog.CheckRecord(proof, tree.N, tree.Hash, index, tlog.RecordHash(append(frame[:], outcome[:]...)))
}

func checkConsistency(c Case, tree tlog.Tree) error {
	older, err := open(c.Older, c.Key)
	if err != nil {
		return err
	}
	return tlog.CheckTree(c.Hashes, tree.N, tree.Hash, older.N, older.Hash)
}

func (c Case) Height() int                     { return 8 }
func (c Case) SaveTiles([]tlog.Tile, [][]byte) {}

func (c Case) ReadTiles(tiles []tlog.Tile) (all [][]byte, err error) {
	for _, tile := range tiles {
		// tlog-tiles leaves the height out of the path, and says "entries" for "data".
		path := strings.Replace(strings.TrimPrefix(tile.Path(), "tile/8/"), "data", "entries", 1)
		// net/http would need a C compiler, or many seconds to compile without one.
		data, err := exec.Command("curl", "--silent", "--fail", c.Prefix+"/tile/"+path).Output()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if path == c.Altered {
			data[5] ^= 1
		}
		all = append(all, data)
	}
	return all, nil
}

// rootOf builds the tree of the leaves from nothing.
func rootOf(leaves []tlog.Hash) (tlog.Hash, error) {
	var stored []tlog.Hash
	reader := tlog.HashReaderFunc(func(indexes []int64) (found []tlog.Hash, err error) {
		for _, index := range indexes {
			found = append(found, stored[index])
		}
		return found, nil
	})
	for n, leaf := range leaves {
		added, _ := tlog.StoredHashesForRecordHash(int64(n), leaf, reader)
		stored = append(stored, added...)
	}
	return tlog.TreeHash(int64(len(leaves)), reader)
}

// checkTiles reads every leaf through the tiles, and compares it with its record in an entry bundle.
// TileHashReader of 0.7.0 leaves some tiles unauthenticated, so the root is also computed from all leaves.
func checkTiles(c Case, tree tlog.Tree) error {
	reader := tlog.TileHashReader(tree, c)
	var all []tlog.Hash
	for from := int64(0); from < tree.N; from += 256 {
		var indexes []int64
		for n := from; n < tree.N && n < from+256; n++ {
			indexes = append(indexes, tlog.StoredHashIndex(0, n))
		}
		leaves, err := reader.ReadHashes(indexes)
		if err != nil {
			return err
		}
		all = append(all, leaves...)
		bundles, err := c.ReadTiles([]tlog.Tile{{H: 8, L: -1, N: from / 256, W: len(leaves)}})
		if err != nil {
			return err
		}
		rest := bundles[0]
		for _, leaf := range leaves {
			end := 2 + binary.BigEndian.Uint16(rest)
			if tlog.RecordHash(rest[2:end]) != leaf {
				return errors.New("a record is not that of its leaf")
			}
			rest = rest[end:]
		}
	}
	if root, _ := rootOf(all); root != tree.Hash {
		return errors.New("the leaves have another root")
	}
	return nil
}

// checkSigner signs the text of a checkpoint again. Ed25519 is deterministic.
func checkSigner(c Case) error {
	signer, err := note.NewSigner(c.Key)
	if err != nil {
		return err
	}
	text, _, _ := strings.Cut(c.Checkpoint, "\n\n")
	signed, err := note.Sign(&note.Note{Text: text + "\n"}, signer)
	if err == nil && string(signed) != c.Checkpoint {
		return errors.New("another signature")
	}
	return err
}

func check(c Case) error {
	switch c.Kind {
	case "inclusion":
		return checkInclusion(c)
	case "signer":
		return checkSigner(c)
	}
	tree, err := open(c.Checkpoint, c.Key)
	if err != nil {
		return err
	}
	if c.Kind == "consistency" {
		return checkConsistency(c, tree)
	}
	return checkTiles(c, tree)
}

func main() {
	var cases []Case
	if err := json.NewDecoder(os.Stdin).Decode(&cases); err != nil {
		panic(err)
	}
	for _, c := range cases {
		if err := check(c); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("ok")
		}
	}
}
