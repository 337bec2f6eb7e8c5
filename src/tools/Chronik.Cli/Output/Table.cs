using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Prints aligned columns with headings in a terminal. For programs, prints tabs and no headings.</summary>
internal sealed class Table(params string[] headings)
{
    private const string Gap = "   ";

    private readonly List<string[]> _rows = [];

    public void Add(params string[] row) => _rows.Add(Array.ConvertAll(row, TerminalText.Escape));

    public void Write(Terminal terminal)
    {
        if (!terminal.IsOutputRead)
        {
            foreach (string[] row in _rows) terminal.Text.WriteLine(string.Join('\t', row));
            return;
        }

        foreach (string line in Lines(Gap)) terminal.Text.WriteLine(line);
    }

    /// <summary>Aligns the columns under their headings.</summary>
    public IEnumerable<string> Lines(string gap)
    {
        string[][] all = [headings, .. _rows];
        int[] widths = [.. headings.Select((_, column) => all.Max(row => row[column].Length))];
        return all.Select(row => string.Join(gap, row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }
}
