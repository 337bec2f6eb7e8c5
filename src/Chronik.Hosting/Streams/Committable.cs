using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A record of a stream. Call <see cref="Ack"/> when you have processed it, also if you skip it.</summary>
/// <typeparam name="TRecord"><see cref="Received{T}"/> or <see cref="Received{TKey, T}"/>.</typeparam>
public sealed class Committable<TRecord>
{
    private readonly object _message;
    private readonly Delivery _delivery;

    internal Committable(object message, Delivery delivery)
    {
        _message = message;
        _delivery = delivery;
    }

    /// <summary>The record.</summary>
    /// <exception cref="InvalidOperationException">The record cannot be read: see <see cref="Unreadable"/>.</exception>
    public TRecord Record => Unreadable is { } bad
        ? throw new InvalidOperationException(
            $"{bad.Topic}-{bad.Partition}: the record at offset {bad.Offset} is unreadable: {TerminalText.Escape(bad.Reason)}")
        : (TRecord)_message;

    /// <summary>The bytes of a record that cannot be read, and the reason; null if it can be read.</summary>
    public Unreadable? Unreadable => _message as Unreadable;

    /// <summary>Lets the source commit this record once all earlier ones of its partition are acknowledged. Thread-safe.</summary>
    public void Ack() => _delivery.Acknowledge();
}
