using Chronik.Gateway.Memory;
using Chronik.Model;

namespace Chronik.Gateway.Network;

/// <summary>
/// The memory of a request that timed out while partitions still use its batches. Call <see cref="ReturnMemory"/> once, from any thread.
/// </summary>
internal sealed class DetachedMemory(GatewayServices services, PooledBuffer? frame, MemoryLease lease, AnswerLease? decoded)
{
    public void ReturnMemory()
    {
        if (decoded is not null) services.AnswerMemory.Return(decoded);
        if (frame is null) return;
        frame.Release();
        services.RequestMemory.Return(lease);
    }
}

/// <summary>A large request or answer finds no room. Its connection is closed.</summary>
internal sealed class AnswerMemoryFullException : Exception
{
    public AnswerMemoryFullException()
        : base("the memory for large requests and answers is full")
    {
    }
}

/// <summary>
/// A request's share of the answer memory: for its decoded message, its response, and answers of other nodes. Do not copy this struct:
/// a copy would give the same memory back again.
/// </summary>
internal struct AnswerLeases(KafkaConnection connection)
{
    // Smaller requests and answers are not counted: they are nearly all, and the number of connections limits them.
    private const int SmallestCountedBytes = 64 << 10;

    private AnswerLease? _decoded;
    private List<AnswerLease>? _answers;

    /// <exception cref="AnswerMemoryFullException">The message is large, and the memory for large ones is full.</exception>
    public void TakeDecoded(long bytes, bool waitsForClient) => _decoded = Take(bytes, waitsForClient);

    /// <exception cref="AnswerMemoryFullException">The answer is large, and the memory for large ones is full.</exception>
    public void TakeAnswer(long bytes)
    {
        if (Take(bytes, waitsForClient: true) is { } lease) (_answers ??= []).Add(lease);
    }

    /// <summary>The decoded message's memory, which the caller gives back.</summary>
    public AnswerLease? DetachDecoded()
    {
        AnswerLease? decoded = _decoded;
        _decoded = null;
        return decoded;
    }

    /// <summary>Idempotent.</summary>
    public void ReturnMemory()
    {
        if (DetachDecoded() is { } decoded) connection.Services.AnswerMemory.Return(decoded);
        foreach (AnswerLease answer in _answers ?? []) connection.Services.AnswerMemory.Return(answer);
        _answers = null;
    }

    private readonly AnswerLease? Take(long bytes, bool waitsForClient)
    {
        if (bytes < SmallestCountedBytes) return null;
        return connection.Services.AnswerMemory.TryTake(bytes, waitsForClient, connection.CloseForAnswerMemory)
            ?? throw new AnswerMemoryFullException();
    }
}
