using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.Cli;

/// <summary>Reads records from a text.</summary>
internal abstract class RecordReader
{
    /// <summary>The current line, counted from 1.</summary>
    protected long Line { get; set; } = 1;

    /// <summary>Passes all records to a producer. Flushes the producer whenever the input pauses.</summary>
    /// <param name="input">The text, in UTF-8.</param>
    /// <param name="take">Adds a record to the producer. The record's bytes are valid until the task completes.</param>
    /// <exception cref="ClientException">The text contains something that is not a record. All records before it are written.</exception>
    public async Task ReadAsync(PipeReader input, Producer producer, Func<NewRecord, ValueTask> take, CancellationToken stop)
    {
        for (bool isOver = false; !isOver;)
        {
            ReadResult read = default;
            ClientException? refusal = null;
            try
            {
                read = await input.ReadAsync(stop).AsTask().WaitAsync(stop); // A terminal's stream ignores the token.
            }
            catch (DecoderFallbackException)
            {
                refusal = new ClientException($"line {Line} is damaged, or in another encoding than those before it");
            }

            isOver = read.IsCompleted;
            ReadOnlySequence<byte> rest = read.Buffer;
            while (refusal is null && TryRead(ref rest, isOver, out NewRecord record, out refusal)) await take(record);
            if (rest.Length > producer.LargestRecord) refusal ??= producer.TooLarge($"line {Line}");
            await producer.FlushAsync();
            if (refusal is not null) throw refusal;
            input.AdvanceTo(rest.Start, rest.End);
        }
    }

    /// <summary>Reads the next record, and removes it from the text.</summary>
    /// <param name="rest">The unread text. If it ends within a record, the next call gets it again, with more text.</param>
    /// <param name="isOver">True if the input has no more text.</param>
    /// <param name="refusal">Set if the text is not a record.</param>
    /// <returns>False if there is no complete record.</returns>
    protected abstract bool TryRead(
        ref ReadOnlySequence<byte> rest, bool isOver, out NewRecord record, out ClientException? refusal);

    /// <summary>The same bytes in a single piece of memory.</summary>
    protected static ReadOnlyMemory<byte> Whole(ReadOnlySequence<byte> bytes) => bytes.IsSingleSegment ? bytes.First : bytes.ToArray();
}
