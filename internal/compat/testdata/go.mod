// This file keeps the fixtures out of the module that users download: Go leaves out each directory with a go.mod.
module fixtures
