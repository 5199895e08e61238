// Language and theme, kept in this browser.

const STORAGE_KEY = 'trine.preferences'

export type Language = 'en' | 'zh'
export type Theme = 'light' | 'dark'

function stored(): { language?: Language; theme?: Theme } {
  try {
    return JSON.parse(localStorage.getItem(STORAGE_KEY) ?? '{}')
  } catch {
    return {}
  }
}

class Preferences {
  language = $state<Language>(stored().language ?? (navigator.language.startsWith('zh') ? 'zh' : 'en'))
  theme = $state<Theme>(stored().theme ?? (matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light'))

  switchLanguage = () => {
    this.language = this.language === 'zh' ? 'en' : 'zh'
    this.#store()
  }

  switchTheme = () => {
    this.theme = this.theme === 'dark' ? 'light' : 'dark'
    this.#store()
  }

  /** Sets language and theme of the document. */
  apply = () => {
    document.documentElement.lang = this.language === 'zh' ? 'zh-CN' : 'en'
    document.documentElement.dataset.theme = this.theme
  }

  #store() {
    localStorage.setItem(STORAGE_KEY, JSON.stringify({ language: this.language, theme: this.theme }))
  }
}

export const preferences = new Preferences()
