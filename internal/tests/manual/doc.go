// Package manual runs the Go code that the pages in docs/ show. It has no code but its tests.
//
// Each Go block of a page must occur, white space aside, in a test file of this package, in an
// Example of the root, or in a tested program under examples/. To add a block, write it in a Test,
// or in an Example with an Output, and copy it to the page. All pages share this one package,
// because linking a program takes seconds.
//
// Some guides are system tests: TestTutorial, TestLife and TestStorm type their commands into a shell.
package manual
