namespace Chronik.Clients;

/// <summary>A key or a value as text that is ready to show. Browsers never parse it, so large numbers stay exact.</summary>
/// <param name="Format">One of <see cref="ValueFormats.All"/>.</param>
/// <param name="Bytes">The size of the whole key or value.</param>
/// <param name="IsCut">True if the text is only the beginning.</param>
internal sealed record ShownValue(string Format, string Text, int Bytes, bool IsCut);
