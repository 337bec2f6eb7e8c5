"""The rows of `run`. Each module has ROWS and measure."""
