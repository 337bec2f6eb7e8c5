using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace Chronik.Cli;

/// <summary>
/// Converts UTF-16 and UTF-32 to UTF-8; Windows PowerShell, for example, writes files in UTF-16. Other bytes stay unchanged.
/// </summary>
internal static class UnicodeText
{
    private const int BufferBytes = 1 << 18;
    private const int SampleBytes = 4096;
    private const int LongestMarkBytes = 4;
    private const char CommonLettersEnd = '\u0700'; // Letters of Europe and the Middle East come before it.

    // UTF-32 comes first, because its byte-order mark begins with that of UTF-16.
    private static readonly Encoding[] Encodings =
    [
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>Opens an input. Skips its byte-order mark.</summary>
    public static async Task<PipeReader> OpenAsync(Stream input, CancellationToken stop)
    {
        StreamPipeReaderOptions options = new(bufferSize: BufferBytes, leaveOpen: true);
        PipeReader bytes = PipeReader.Create(input, options);
        ReadResult read = await bytes.ReadAsync(stop).AsTask().WaitAsync(stop); // A terminal's stream ignores the token.
        while (!read.IsCompleted && MayBeIncompleteMark(read.Buffer))
        {
            bytes.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            read = await bytes.ReadAsync(stop).AsTask().WaitAsync(stop);
        }

        byte[] sample = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, SampleBytes)).ToArray();
        Encoding encoding = Detect(sample);
        bool isMarked = encoding.Preamble.Length > 0 && sample.AsSpan().StartsWith(encoding.Preamble);
        bytes.AdvanceTo(read.Buffer.GetPosition(isMarked ? encoding.Preamble.Length : 0));
        return encoding is UTF8Encoding
            ? bytes
            : PipeReader.Create(Encoding.CreateTranscodingStream(bytes.AsStream(), encoding, new UTF8Encoding(false)), options);
    }

    // No byte-order mark has an ASCII character, so a short typed line need not wait for more input.
    private static bool MayBeIncompleteMark(ReadOnlySequence<byte> start) =>
        start.Length < LongestMarkBytes && !start.First.Span.ContainsAnyInRange((byte)1, (byte)0x7F);

    private static Encoding Detect(byte[] sample)
    {
        Encoding? marked = Encodings.Prepend(Encoding.UTF8).FirstOrDefault(encoding => sample.AsSpan().StartsWith(encoding.Preamble));
        if (marked is not null) return marked;
        return Encodings.FirstOrDefault(encoding => IsWideText(sample, encoding))
            ?? new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
    }

    // True if the bytes look like text in an encoding with at least two bytes per letter.
    private static bool IsWideText(ReadOnlySpan<byte> sample, Encoding encoding)
    {
        if (!sample.Contains((byte)0)) return false; // May be UTF-8.
        char[] text = new char[sample.Length];
        int count;
        try
        {
            count = encoding.GetDecoder().GetChars(sample, text, flush: false);
        }
        catch (DecoderFallbackException)
        {
            return false;
        }

        ReadOnlySpan<char> letters = text.AsSpan(0, count);
        int commonLetters = 0;
        foreach (char letter in letters)
        {
            if (char.IsControl(letter) && letter is not ('\t' or '\r' or '\n')) return false;
            if (letter < CommonLettersEnd) commonLetters++;
        }

        // Arbitrary bytes often decode without an error, but rarely to common letters. So more than 3 in 4 letters must be common.
        return count > 1 && commonLetters > count * 3 / 4;
    }
}
