using Chronik.Protocol;

namespace Chronik.Gateway.Network;

/// <summary>An answer would need more than <see cref="GatewayLimits.LargestAnswerBytes"/>.</summary>
internal sealed class AnswerTooLargeException(GatewayLimits limits) : Exception(
    $"The answer would need more than {limits.LargestAnswerBytes} bytes, half of the memory account `answers`. Ask for less at once.");

/// <summary>
/// Counts an answer item by item, where a short request can ask for many large items. It waits for memory when the node is short of it,
/// and lets other work use the thread between its steps.
/// </summary>
/// <param name="memoryPerByte">Memory for each encoded byte: the byte itself, and its part of the item's objects.</param>
internal sealed class LongAnswer(Request request, double memoryPerByte = 4)
{
    private const int StepBytes = 64 << 10;

    private long _stepEnd = StepBytes;
    private long _encodedBytes;

    /// <param name="write">The method Write of an item that the answer has got.</param>
    /// <exception cref="AnswerTooLargeException">The items so far are too many.</exception>
    /// <exception cref="OperationCanceledException">The connection has ended.</exception>
    public async ValueTask CountAsync(Action<KafkaWriter, short> write)
    {
        _encodedBytes += KafkaWriter.Measure(write, request.Version);
        long bytes = (long)(_encodedBytes * memoryPerByte);
        GatewayLimits limits = request.Connection.Services.Limits;
        if (bytes > limits.LargestAnswerBytes) throw new AnswerTooLargeException(limits);
        await request.ReserveAsync(bytes).ConfigureAwait(false);
        if (_encodedBytes < _stepEnd) return;
        _stepEnd = _encodedBytes + StepBytes;
        await Task.Yield();
    }
}
