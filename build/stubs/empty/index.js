// This package is empty on purpose.
