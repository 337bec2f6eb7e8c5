using System.Text.Json;
using Chronik.Hosting;
using Chronik.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Chronik.Client;

/// <summary>Converts the values of a <see cref="ChronikClient"/>, with the serializers among the application's services.</summary>
internal sealed class ClientValues(JsonSerializerOptions json, IServiceProvider? services)
{
    private readonly ValueFormat _format = new(json) { FindsBaseClass = true };

    public byte[]? Write<T>(T? value) => value is null ? null : _format.Write(value, SerializerOf<T>());

    /// <summary>Returns false for a tombstone, and for JSON's null.</summary>
    public bool TryRead<T>(byte[]? bytes, out T? value)
    {
        value = bytes is null ? default : _format.Read(bytes, SerializerOf<T>());
        return bytes is not null && value is not null;
    }

    /// <exception cref="ChronikStartException">Values of the type cannot be written or read.</exception>
    public void Validate<T>()
    {
        if (SerializerOf<T>() is null && _format.WhyUnusable(typeof(T)) is { } problem)
            throw new ChronikStartException($"The type {typeof(T)} cannot be the value of a record: {problem}");
    }

    private IRecordSerializer<T>? SerializerOf<T>() => services?.GetService<IRecordSerializer<T>>();
}
