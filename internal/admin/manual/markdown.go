package manual

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/gomarkdown/markdown/ast"
	"github.com/gomarkdown/markdown/parser"
)

// Node is a part of a page. The console builds its elements from nodes, because it may not parse markup.
type Node struct {
	// Tag is the name of an HTML element: h1 to h6, p, pre, blockquote, ul, ol, li, table, tr, th, td, a, img, code, em or strong.
	// It is blank for text.
	Tag      string `json:"tag,omitempty"`
	Text     string `json:"text,omitempty"`  // of text, pre and code, and the description of an img
	ID       string `json:"id,omitempty"`    // the anchor of a heading
	Link     string `json:"link,omitempty"`  // the page or section of an a, or the Figure of an img
	Start    int    `json:"start,omitempty"` // the first number of an ol, or 0 if that is 1
	Children []Node `json:"children,omitempty"`
}

const maxLevel = 6

// level returns that of a heading, or 0.
func (n Node) level() int {
	if len(n.Tag) == 2 && n.Tag[0] == 'h' {
		return int(n.Tag[1] - '0')
	}
	return 0
}

// plain returns the text of a node and its children.
func (n Node) plain() string {
	text := n.Text
	for _, child := range n.Children {
		text += child.plain()
	}
	return text
}

// converter turns the syntax tree of one file into nodes.
type converter struct {
	files fs.FS
	file  string
}

func (m *Manual) parse(file string, source []byte) []Node {
	document := parser.NewWithExtensions(likeGitHub).Parse(source)
	return converter{m.files, file}.children(document)
}

const likeGitHub = parser.Tables | parser.FencedCode | parser.NoIntraEmphasis | parser.SpaceHeadings | parser.NoEmptyLineBeforeBlock |
	parser.OrderedListStart

func (c converter) children(parent ast.Node) (nodes []Node) {
	for _, child := range parent.GetChildren() {
		for _, n := range c.convert(child) {
			if last := len(nodes) - 1; n.Tag == "" && last >= 0 && nodes[last].Tag == "" {
				nodes[last].Text += n.Text
			} else {
				nodes = append(nodes, n)
			}
		}
	}
	return nodes
}

func (c converter) convert(node ast.Node) []Node {
	n := Node{Children: c.children(node)}
	switch node := node.(type) {
	case *ast.Text:
		n.Text = strings.ReplaceAll(string(node.Literal), "\n", " ")
	case *ast.HTMLSpan: // a comment, or a placeholder such as <name>
		if n.Text = string(node.Literal); strings.HasPrefix(n.Text, "<!--") {
			return nil
		}
	case *ast.Code:
		n.Tag, n.Text = "code", strings.NewReplacer("\n", " ", `\|`, "|").Replace(string(node.Literal))
	case *ast.CodeBlock:
		n.Tag, n.Text = "pre", strings.TrimSuffix(string(node.Literal), "\n")
	case *ast.Heading:
		n.Tag, n.ID = fmt.Sprint("h", node.Level), anchorOf(n.plain())
	case *ast.Link:
		return c.link(string(node.Destination), n.Children)
	case *ast.Image:
		file, exists := c.resolve(string(node.Destination))
		if !exists {
			return nil
		}
		n = Node{Tag: "img", Text: n.plain(), Link: file}
	case *ast.List:
		n.Tag = map[bool]string{false: "ul", true: "ol"}[node.ListFlags&ast.ListTypeOrdered != 0]
		n.Start = node.Start
	case *ast.TableCell:
		n.Tag = map[bool]string{false: "td", true: "th"}[node.IsHeader]
	default:
		if n.Tag = tagOf(node); n.Tag == "" {
			return n.Children // of a table's header or body
		}
		if n.Tag == "p" && strings.TrimSpace(n.plain()) == "" {
			return nil
		}
	}
	return []Node{n}
}

func tagOf(node ast.Node) string {
	switch node.(type) {
	case *ast.Paragraph:
		return "p"
	case *ast.BlockQuote:
		return "blockquote"
	case *ast.ListItem:
		return "li"
	case *ast.Emph:
		return "em"
	case *ast.Strong:
		return "strong"
	case *ast.Table:
		return "table"
	case *ast.TableRow:
		return "tr"
	}
	return ""
}

// link keeps a link to a page of the manual. Any other becomes text, followed by its address on the web or in the source tree.
func (c converter) link(destination string, label []Node) []Node {
	if strings.Contains(destination, "://") {
		if (Node{Children: label}).plain() == destination {
			return label
		}
		return append(label, Node{Text: " (" + destination + ")"})
	}
	relative, anchor, hasAnchor := strings.Cut(destination, "#")
	file, exists := c.resolve(relative)
	if !exists {
		return append(label, Node{Text: " (" + whereToFind(path.Join("docs", path.Dir(c.file), relative)) + ")"})
	}
	if path.Ext(file) != ".md" {
		return label
	}
	name := nameOf(file)
	if hasAnchor {
		name += "#" + anchor
	}
	return []Node{{Tag: "a", Link: name, Children: label}}
}

// whereToFind tells a reader where a file of the source tree is. The packages install the documents among those files.
func whereToFind(file string) string {
	if strings.HasPrefix(file, "docs/") || slices.Contains([]string{"README.md", "ARCHITECTURE.md", "CHANGELOG.md"}, file) {
		return "source tree or /usr/share/doc/qmgrd: " + file
	}
	return "source tree: " + file
}

func (c converter) resolve(relative string) (file string, exists bool) {
	if relative == "" {
		return c.file, true
	}
	file = path.Join(path.Dir(c.file), relative)
	_, err := fs.Stat(c.files, file)
	return file, err == nil
}

// anchorOf returns the anchor of a heading by GitHub's rule, so that the same links work there.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', isWordRune(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func isWordRune(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
