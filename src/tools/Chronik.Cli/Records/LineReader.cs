using System.Buffers;
using System.Text;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Reads each line as a record. Accepts the line ends of Unix and Windows.</summary>
/// <param name="separator">The text between key and value; null if lines have no keys.</param>
/// <param name="skipsBlanks">Whether to skip blank lines also without a separator.</param>
internal sealed class LineReader(string? separator, bool skipsBlanks = false) : RecordReader
{
    private readonly byte[]? _separator = separator is null ? null : Encoding.UTF8.GetBytes(separator);
    private byte _lineEnd = (byte)'\n';
    private long _searchedBytes; // How many bytes of the line were already searched for its end.

    protected override bool TryRead(
        ref ReadOnlySequence<byte> rest, bool isOver, out NewRecord record, out ClientException? refusal)
    {
        record = default;
        refusal = null;
        while (!rest.IsEmpty)
        {
            SequencePosition? end = rest.Slice(_searchedBytes).PositionOf(_lineEnd);
            if (end is null && !isOver)
            {
                _searchedBytes = rest.Length;
                return false;
            }

            _searchedBytes = 0;
            // If the whole input has no \n, its lines may end with \r alone, as on old Macs. This applies only to input with keys. Without
            // keys, such a text stays one value, because formats such as HL7 have \r within a message.
            if (end is null && _separator is not null && Line == 1 && rest.PositionOf((byte)'\r') is not null)
            {
                _lineEnd = (byte)'\r';
                end = rest.PositionOf(_lineEnd);
            }

            ReadOnlyMemory<byte> line = (end is { } found ? rest.Slice(0, found) : rest).First;
            rest = end is { } last ? rest.Slice(rest.GetPosition(1, last)) : rest.Slice(rest.End);
            if (end is not null && line.Span.EndsWith("\r"u8)) line = line[..^1];
            int keyLength = _separator is null ? -1 : line.Span.IndexOf(_separator);
            if (_separator is not null && keyLength < 0)
            {
                Line++;
                if (!line.Span.ContainsAnyExcept(" \t\r"u8)) continue; // Skips blank lines.
                refusal = new ClientException($"line {Line - 1} has no {Separator.Show(separator!)} between key and value");
                return false;
            }

            Line++;
            if (skipsBlanks && !line.Span.ContainsAnyExcept(" \t\r"u8)) continue;
            record = _separator is null
                ? new NewRecord(Key: null, line, Headers: [], Timestamp: null)
                : new NewRecord(line[..keyLength], line[(keyLength + _separator.Length)..], Headers: [], Timestamp: null);
            return true;
        }

        return false;
    }
}
