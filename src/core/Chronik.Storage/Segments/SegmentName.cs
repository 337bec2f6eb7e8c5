using System.Globalization;
using System.Runtime.InteropServices;

namespace Chronik.Storage;

/// <summary>The name of a segment's files, without their suffix.</summary>
/// <param name="Rewritten">Tells files with the same base offset apart; 0 for the first.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct SegmentName(long BaseOffset, int Rewritten)
{
    public string LogFile => $"{this}.log";

    public override string ToString() => Rewritten == 0
        ? BaseOffset.ToString("D20", CultureInfo.InvariantCulture)
        : string.Create(CultureInfo.InvariantCulture, $"{BaseOffset:D20}-{Rewritten}");
}
