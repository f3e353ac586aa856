namespace Pico.TestSupport;

/// <summary>The release that the tests mix with today's programs, upgrade from and roll back to.</summary>
public static class LastRelease
{
    /// <summary>The commit of 0.16.0, which is also the tag of its test images. The Makefile reads this line.</summary>
    public const string Commit = "1d39c4f";
}
