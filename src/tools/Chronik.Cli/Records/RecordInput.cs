using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace Chronik.Cli;

/// <summary>Input that may be binary: text with a byte order mark becomes UTF-8 without it, and all other bytes stay as they are.</summary>
/// <remarks>
/// <see cref="TextInput"/> does not fit: .NET's reader decodes binary records, and on a pipe it misses a mark that arrives in parts.
/// </remarks>
internal static class RecordInput
{
    // UTF-32 comes before UTF-16, whose mark is the beginning of its own.
    private static readonly Encoding[] Marked =
    [
        Encoding.UTF8,
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <returns>A stream that throws <see cref="DecoderFallbackException"/> at damaged UTF-16 or UTF-32.</returns>
    public static async Task<Stream> OpenAsync(Stream input)
    {
        PipeReader pipe = PipeReader.Create(input, new StreamPipeReaderOptions(bufferSize: 1 << 18, leaveOpen: true));
        while (true)
        {
            ReadResult read = await pipe.ReadAsync();
            byte[] head = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, sizeof(int))).ToArray();
            if (!read.IsCompleted && Marked.Any(one => one.Preamble.Length > head.Length && one.Preamble.StartsWith(head)))
            {
                pipe.AdvanceTo(read.Buffer.Start, read.Buffer.End);
                continue;
            }

            Encoding? marked = Array.Find(Marked, one => head.AsSpan().StartsWith(one.Preamble));
            pipe.AdvanceTo(read.Buffer.GetPosition(marked?.Preamble.Length ?? 0));
            Stream rest = pipe.AsStream();
            return marked is null or UTF8Encoding ? rest : Encoding.CreateTranscodingStream(rest, marked, Encoding.UTF8);
        }
    }
}
