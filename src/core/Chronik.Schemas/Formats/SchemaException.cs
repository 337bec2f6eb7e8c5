namespace Chronik.Schemas;

/// <summary>A schema is invalid, or data does not fit it. The message is for users, and says where and why.</summary>
internal sealed class SchemaException(string message) : Exception(message);
