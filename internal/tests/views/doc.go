// Package views tests that everyday SQL views can be written with package table. One job keeps all views of a shop
// (testdata), and each must equal PostgreSQL's own answer, digit for digit, while the shop trades and tasks are killed.
package views
