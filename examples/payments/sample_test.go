package main

import (
	"testing"

	"github.com/askback/askback/internal/testkit/suite"
)

func TestMain(m *testing.M) { suite.Simulations(m) }
