using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A serializer of either kind, for a type that is known only at run time.</summary>
internal abstract class BaseSerializer
{
    protected abstract bool Exists { get; }

    /// <summary>The serializer of the type, or of its nearest base that has one; null if there is none.</summary>
    public static BaseSerializer? Find(Type type, RecordFormat format) => BaseTypes.ForSerializer(type)
        .Select(one => (BaseSerializer)Activator.CreateInstance(typeof(BaseSerializer<>).MakeGenericType(one), format)!)
        .FirstOrDefault(one => one.Exists);

    public abstract ValueTask<byte[]> SerializeAsync(object value, RecordContext context);

    public abstract ValueTask<object?> DeserializeAsync(byte[] bytes, RecordContext context);
}

internal sealed class BaseSerializer<TBase>(RecordFormat format) : BaseSerializer
    where TBase : class
{
    private readonly object? _serializer = format.SerializerOf<TBase>();

    protected override bool Exists => _serializer is not null;

    public override ValueTask<byte[]> SerializeAsync(object value, RecordContext context) => format.WriteAsync((TBase)value, context)!;

    public override async ValueTask<object?> DeserializeAsync(byte[] bytes, RecordContext context) =>
        await format.ReadAsync<TBase>(bytes, context).ConfigureAwait(false);
}
