using System.Buffers;
using System.Text;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Reads records from a text.</summary>
internal abstract class RecordReader
{
    private const int BufferBytes = 1 << 18;

    /// <summary>The current line, counted from 1.</summary>
    protected long Line { get; set; } = 1;

    /// <summary>Passes all records to a producer. Flushes the producer whenever the input pauses.</summary>
    /// <param name="input">Text with a byte order mark becomes UTF-8. All other bytes stay as they are.</param>
    /// <param name="take">Adds a record to the producer. The record's bytes are valid until the task completes.</param>
    /// <exception cref="ClientException">The text contains something that is not a record. All records before it are written.</exception>
    public async Task ReadAsync(Stream input, Producer producer, Func<NewRecord, ValueTask> take, CancellationToken stop)
    {
        // A terminal's stream ignores the token.
        Stream text = await RecordInput.OpenAsync(input).WaitAsync(stop);
        ArrayBufferWriter<byte> unread = new();
        for (bool isOver = false; !isOver;)
        {
            try
            {
                Task<int> reading = text.ReadAsync(unread.GetMemory(BufferBytes), stop).AsTask();
                // Not after each read: UTF-16 arrives in parts of 4 KiB, and a flush waits for the broker's disk.
                if (!reading.IsCompletedSuccessfully) await producer.FlushAsync();
                int length = await reading.WaitAsync(stop);
                unread.Advance(length);
                isOver = length == 0;
            }
            catch (DecoderFallbackException)
            {
                throw new ClientException($"line {Line} or one soon after it is damaged, or not in the encoding of the byte order mark");
            }

            ReadOnlySequence<byte> rest = new(unread.WrittenMemory);
            ClientException? refusal = null;
            while (refusal is null && TryRead(ref rest, isOver, out NewRecord record, out refusal)) await take(record);
            if (rest.Length > producer.LargestRecord) refusal ??= producer.TooLarge($"line {Line}");
            if (isOver || refusal is not null) await producer.FlushAsync();
            if (refusal is not null) throw refusal;
            if (rest.Length == unread.WrittenCount) continue;
            unread.ResetWrittenCount();
            unread.Write(rest.FirstSpan);
        }
    }

    /// <summary>Reads the next record, and removes it from the text.</summary>
    /// <param name="rest">The unread text, in one segment. If it ends within a record, the next call gets it again, with more.</param>
    /// <param name="isOver">True if the input has no more text.</param>
    /// <param name="refusal">Set if the text is not a record.</param>
    /// <returns>False if there is no complete record.</returns>
    protected abstract bool TryRead(
        ref ReadOnlySequence<byte> rest, bool isOver, out NewRecord record, out ClientException? refusal);
}
