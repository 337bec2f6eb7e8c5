using System.Collections.ObjectModel;

namespace Chronik.Client;

/// <summary>A value of a key, with its version.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class Versioned<T>
{
    /// <summary>Creates a value for a test's own <see cref="IChronikClient"/>.</summary>
    public Versioned(T? value, long version)
        : this(value, version, hasValue: value is not null)
    {
    }

    internal Versioned(T? value, long version, bool hasValue)
    {
        Value = value!;
        Version = version;
        HasValue = hasValue;
    }

    /// <summary>False for a deletion in a history, and for a key whose values were erased.</summary>
    public bool HasValue { get; }

    /// <summary>The value.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasValue"/> is false.</exception>
    public T Value => HasValue ? field : throw new InvalidOperationException($"The value was deleted. Check {nameof(HasValue)} first.");

    /// <summary>The version, from 1 on; 0 for a value without one.</summary>
    public long Version { get; }

    /// <inheritdoc cref="Job{T}.Headers"/>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <inheritdoc cref="Job{T}.Timestamp"/>
    public DateTimeOffset? Timestamp { get; init; }
}
